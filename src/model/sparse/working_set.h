/* working_set.h — passes of a network over only those rows of its table that a batch uses.
 *
 *     tally_working_set_load(&ws, f, samples);           ws.rows.row: the rows that it needs
 *     ws.weights <- those rows                           gathered, or pulled from a server
 *     tally_working_set_gradient(&ws, f, dense, ...);    ws.rows.value: their gradient
 *
 * `dense` and `g` are the flat vector without the table: they start at its second tensor.
 * Nothing here reads or allocates the whole table.  Several sets can be loaded at a time. */

#ifndef TALLY_MODEL_SPARSE_WORKING_SET_H
#define TALLY_MODEL_SPARSE_WORKING_SET_H

#include "tally/objective.h"

#include "base/rows/row_set.h"
#include "data/sparse_rows.h"

/* The table of a network that has these passes; NULL for any other objective. */
const tally_tensor *tally_net_table(const tally_objective *f);

/* values <- the initial values of `count` consecutive rows, as the objective's init writes
 * them.  They depend only on the seed and the row. */
void tally_net_init_rows(const tally_objective *f, uint64_t seed, size_t first,
                         size_t count, tally_real *values);

/* The rest of the objective's init. */
tally_status tally_net_init_dense(tally_objective *f, uint64_t seed, tally_real *dense);

/* Starts as {0}; the arrays only grow. */
typedef struct tally_working_set {
    tally_row_set rows;
    tally_real *weights;   /* rows.count × width, written by the caller */
    tally_samples samples; /* with a copy of the sample indices */

    tally_sparse_batch x; /* its indices are positions in `rows` */
    uint64_t *sample;
    int32_t *label;
    tally_real *sums; /* of each sample's rows, and then their gradient */
    size_t weight_capacity, sample_capacity, label_capacity, sum_capacity;
} tally_working_set;

/* Takes any number of samples, also none.  Local. */
tally_status tally_working_set_load(tally_working_set *ws, const tally_objective *f,
                                    tally_samples s);

/* Computes the objective's gradient on the loaded rows; once after each load. */
tally_status tally_working_set_gradient(tally_working_set *ws, tally_objective *f,
                                        const tally_real *dense, tally_real *g,
                                        tally_score *score);

/* Computes the objective's value on the loaded rows.  logits: samples × outputs, or NULL. */
tally_status tally_working_set_value(tally_working_set *ws, tally_objective *f,
                                     const tally_real *dense, tally_real *logits,
                                     tally_score *score);

void tally_working_set_close(tally_working_set *ws);

#endif
