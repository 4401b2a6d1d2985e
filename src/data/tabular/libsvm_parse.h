/* libsvm_parse.h — a file of "label index:value index:value ..." lines. */

#ifndef TALLY_DATA_LIBSVM_PARSE_H
#define TALLY_DATA_LIBSVM_PARSE_H

#include "tally/layout.h"

#include "data/tabular/labels.h"

/* Sparse rows, one after the other; what is not there is 0.  All owned. */
typedef struct tally_sparse_rows {
    size_t count, entries;
    size_t columns;   /* the largest + 1 */
    size_t *end;      /* of row i among the entries; it starts where row i - 1 ends */
    int32_t *label;   /* of row i */
    uint32_t *column; /* of entry k; ascending in a row */
    tally_real *value;
    size_t row_room, entry_room;
} tally_sparse_rows;

/* What to read, and into what. */
typedef struct tally_libsvm_input {
    const char *name;
    const uint8_t *bytes;
    size_t count;
    bool zero_based;
    size_t features; /* more columns are refused; 0: there are as many as are found */
    bool known;      /* they are those that a model was trained with */
    tally_labels *labels; /* NULL: whatever a row has for one is passed over */
    tally_sparse_rows *rows;
} tally_libsvm_input;

/* Returns TALLY_FORMAT with file, line and column, or TALLY_MEMORY; never looks past
 * in->bytes[in->count).  Local. */
tally_status tally_libsvm_parse(const tally_libsvm_input *in);

void tally_sparse_rows_close(tally_sparse_rows *r);

#endif
