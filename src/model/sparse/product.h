/* product.h — the product of a sparse batch X and a table, as functions and as a graph node. */

#ifndef TALLY_MODEL_SPARSE_PRODUCT_H
#define TALLY_MODEL_SPARSE_PRODUCT_H

#include "tally/graph.h"

#include "data/sparse_rows.h"

/* y <- X table */
void tally_sparse_multiply(const tally_sparse_batch *x, const tally_real *table,
                           size_t width, tally_real *y);

/* gradient += X^T dy */
void tally_sparse_add_transposed(const tally_sparse_batch *x, const tally_real *dy,
                                 size_t width, tally_real *gradient);

/* X table, with dense derivatives of any order with respect to the table. */
tally_node *tally_sparse_product(tally_graph *g, tally_node *table);

/* Gives a pass its X. */
void tally_sparse_bind(tally_graph_pass *pass, const tally_sparse_batch *x);

#endif
