/* ragged.h — blocks of rows that differ in length: token sequences and sparse rows. */

#ifndef TALLY_DATA_UNITS_RAGGED_H
#define TALLY_DATA_UNITS_RAGGED_H

#include "tally/layout.h"

#include "data/blocks/store.h"

/* The arrays of a block.  The last two may be empty. */
enum {
    TALLY_RAGGED_STARTS, /* uint64_t: of each row among the IDs of its unit, and the end */
    TALLY_RAGGED_IDS,    /* uint32_t: tokens, or the indices of features */
    TALLY_RAGGED_VALUES, /* tally_real, one per ID */
    TALLY_RAGGED_LABELS  /* double, one per row */
};

/* Set the first group in a zeroed struct. */
typedef struct tally_ragged_writer {
    tally_unit_writer *to; /* NULL: all rows stay in the arrays */
    size_t block_bytes;

    tally_strbuf array[TALLY_BLOCK_ARRAYS];
    size_t rows;   /* in the arrays */
    uint64_t ids;  /* of all rows */
    uint64_t hash; /* of their IDs, values and keys */
} tally_ragged_writer;

/* Ends a row that the caller has appended to all arrays but the first.  key: stands for its label
 * in the hash. */
tally_status tally_ragged_end_row(tally_ragged_writer *w, uint64_t key);

/* Writes the last block. */
tally_status tally_ragged_flush(tally_ragged_writer *w);

void tally_ragged_close(tally_ragged_writer *w);
#define TALLY_SCOPED_RAGGED_WRITER                                                     \
    __attribute__((cleanup(tally_ragged_close))) tally_ragged_writer

/* The hash of some rows and then of `rows` more.  It does not depend on where they are divided. */
uint64_t tally_row_hash_join(uint64_t hash, uint64_t more, uint64_t rows);

/* The IDs and values of a cursor's row, among those of its block. */
static inline tally_span tally_ragged_row(const tally_cursor *c)
{
    const uint64_t *start = c->array[TALLY_RAGGED_STARTS].at;

    return (tally_span){start[c->row] - *start, start[c->row + 1] - start[c->row]};
}

#endif
