/* renumbered.h — a source in which some rows have swapped their numbers. */

#ifndef TALLY_DATA_SPLIT_RENUMBERED_H
#define TALLY_DATA_SPLIT_RENUMBERED_H

#include "tally/source.h"

enum { TALLY_RENUMBER_CHUNK = 256 }; /* rows that callers translate at a time */

typedef struct tally_row_swap {
    uint64_t row, becomes;
    tally_split split;
} tally_row_swap;

/* Wraps the fetch of s until it is closed.  The swaps are copied. */
tally_status tally_source_renumber(tally_source *s, const tally_row_swap *swaps,
                                   size_t count);

/* The numbers that the rows have in s->inner: `rows` itself, or `workspace`. */
const uint64_t *tally_original_rows(const tally_source *s, tally_split split,
                                    const uint64_t *rows, size_t n,
                                    uint64_t *workspace);

#endif
