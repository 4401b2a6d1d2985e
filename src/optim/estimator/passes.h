/* passes.h — passes over samples, for estimators that build on earlier gradients. */

#ifndef TALLY_OPTIM_ESTIMATOR_PASSES_H
#define TALLY_OPTIM_ESTIMATOR_PASSES_H

#include "tally/estimator.h"

#include "base/allocation.h"

/* The training samples assigned to one rank; the shards partition the training set.  It is
 * the `inner` of these estimators. */
typedef struct estimator_shard {
    tally_arena memory; /* owns the arrays */
    uint64_t *rows;     /* ascending */
    size_t count;
    size_t most;         /* the largest count of any rank */
    double weight;       /* 1 / size of the training set */
    tally_real *buffers; /* saves the objective's buffers in estimator_shard_gradient */
    tally_real *correction; /* workspace: one value for each weight */
    tally_real *fresh;      /* of table.c: one sample's gradient */
} estimator_shard;

/* Callbacks of an estimator.  Open returns TALLY_UNSUPPORTED without data. */
tally_status estimator_shard_open(tally_estimator *e);
void estimator_shard_close(tally_estimator *e);

/* The position in own->rows of a row that is there. */
size_t estimator_shard_find(const estimator_shard *own, uint64_t row);

/* The whole shard as a batch for the step of s. */
tally_samples estimator_shard_samples(const estimator_shard *own, tally_samples s);

/* The number, from 1, of the period of `epochs` epochs that contains step. */
double estimator_period(const tally_estimator *e, uint64_t step, uint64_t epochs);

/* g <- grad f(at; s), leaving scores and buffers unchanged. */
tally_status estimator_shard_gradient(const tally_estimator *e, const tally_real *at,
                                      tally_samples s, tally_real *g);

/* The last pass of an estimate: g <- grad f(at; s) + correction.  Each slice is copied
 * to `kept` and then reported to l, which may overwrite it.  correction and kept may be
 * the same vector, or NULL. */
tally_status estimator_last_pass(const tally_estimator *e, const tally_real *at,
                                 tally_samples s, const tally_real *correction,
                                 tally_real *kept, tally_real *g, tally_listener l,
                                 tally_score *score);

#endif
