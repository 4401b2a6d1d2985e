/* row_set.h — some rows of a matrix: the gradient of an embedding table.
 *
 * No operation takes time or memory in proportion to the whole table. */

#ifndef TALLY_BASE_ROWS_ROW_SET_H
#define TALLY_BASE_ROWS_ROW_SET_H

#include "tally/layout.h"

/* The tensor whose gradient is a row set, rows × width; NULL if there is none.  It is the
 * first of its layout, so the dense tensors are [span.count, layout->length). */
const tally_tensor *tally_layout_table(const tally_layout *layout);

/* *dense, which starts empty, <- the other tensors, from position 0. */
tally_status tally_layout_without_table(const tally_layout *layout,
                                        tally_layout *dense);

/* Starts as {.width = W}; the arrays only grow. */
typedef struct tally_row_set {
    size_t width, count;
    uint32_t *row;     /* distinct, and less than 2^31 */
    tally_real *value; /* count × width */

    size_t row_capacity, value_capacity, workspace_capacity;
    uint32_t *workspace;
} tally_row_set;

/* Sets the count.  Existing rows and values are kept; further ones are unspecified. */
tally_status tally_row_set_resize(tally_row_set *s, size_t count);

/* s <- the distinct rows of index[0..n) with zero values, in the order of their first occurrence.
 * index[i] <- its position in s. */
tally_status tally_row_set_collect(tally_row_set *s, uint32_t *index, size_t n);

void tally_row_set_close(tally_row_set *s);

/* packed[i] <- table[row[i]], and the reverse. */
void tally_rows_gather(const tally_real *table, size_t width, const uint32_t *row,
                       size_t count, tally_real *packed);
void tally_rows_scatter(const tally_real *packed, size_t width, const uint32_t *row,
                        size_t count, tally_real *table);

#endif
