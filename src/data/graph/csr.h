/* csr.h — a matrix by its entries, row by row. */

#ifndef TALLY_DATA_CSR_H
#define TALLY_DATA_CSR_H

#include "tally/layout.h"

#include "data/io/npz.h"
#include "data/sparse_rows.h"

/* Row i has the entries [first[i], first[i + 1]); columns ascend in a row.  All owned.
 */
typedef struct tally_csr {
    size_t rows, columns;
    size_t *first;    /* rows + 1 of them */
    uint32_t *column; /* of entry k */
    tally_real *value;
} tally_csr;

/* m <- the matrix under the keys PREFIX_data, _indices, _indptr and _shape, every index
 * checked; m must be closed also after a failure.  Returns TALLY_FORMAT or
 * TALLY_MEMORY.
 */
tally_status tally_csr_read(tally_csr *m, const tally_npz *z, const char *prefix);

/* Zeroed room for so many entries; `first` ends with that count.  TALLY_MEMORY. */
tally_status tally_csr_open(tally_csr *m, size_t rows, size_t columns, size_t entries);
void tally_csr_close(tally_csr *m);

/* Moves the arrays of a batch, whose indices ascend in each sample, into m. */
void tally_csr_adopt(tally_csr *m, tally_sparse_batch *rows, size_t columns);

/* Sorts the columns of each row, and sums the values of a repeated one.  Returns TALLY_MEMORY, or
 * TALLY_FORMAT if a sum overflows. */
tally_status tally_csr_sort_rows(tally_csr *m, const char *name);

/* The first entry of a row in that column or a later one; else the end of the row. */
size_t tally_csr_find(const tally_csr *m, size_t row, size_t column);

/* Divides each row by its Euclidean length; rows of zeros stay. */
void tally_csr_scale_rows(tally_csr *m);

#endif
