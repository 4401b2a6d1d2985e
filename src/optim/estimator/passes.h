/* passes.h — passes over samples, for estimators that build on earlier gradients. */

#ifndef TALLY_OPTIM_ESTIMATOR_PASSES_H
#define TALLY_OPTIM_ESTIMATOR_PASSES_H

#include "tally/estimator.h"

/* The training rows that a rank looks after: those of all ranks are the training set. */
typedef struct estimator_shard {
    uint64_t *rows; /* owned, ascending */
    size_t count;
    size_t most;   /* that any rank has */
    double weight; /* 1 / training rows of all ranks */
    tally_real
        *buffers; /* owned: those of the objective, during estimator_shard_gradient */
} estimator_shard;

/* Returns TALLY_UNSUPPORTED without data. */
tally_status estimator_shard_open(estimator_shard *own, const tally_estimator *e);
void estimator_shard_close(estimator_shard *own);

/* The share as samples of the step of s. */
tally_samples estimator_shard_samples(const estimator_shard *own, tally_samples s);

/* The number of the stretch of `epochs` epochs that step is in, from 1. */
double estimator_period(const tally_estimator *e, uint64_t step, uint64_t epochs);

/* g <- grad f(at; s), without a trace in scores or buffers. */
tally_status estimator_shard_gradient(const tally_estimator *e, estimator_shard *own,
                                      const tally_real *at, tally_samples s,
                                      tally_real *g);

/* The last pass of an estimate: g <- grad f(at; s) + known.  Each span is told to l when
 * it is final, and copied to `kept` before, since whoever hears of it may write there.
 * known and kept may be the same vector, or NULL. */
tally_status estimator_last_pass(const tally_estimator *e, const tally_real *at,
                                 tally_samples s, const tally_real *correction,
                                 tally_real *kept, tally_real *g, tally_listener l,
                                 tally_score *score);

/* Tells l that all of a gradient is final. */
tally_status estimator_notify(const tally_estimator *e, tally_listener l);

#endif
