/* buffers.h — an objective's buffers: running statistics, then the loss scale.
 *
 * Only the gradient of a training batch at the current weights may change them.  Code
 * that takes any other gradient (a line search, a probe, a hypergradient, an evaluation
 * that adapts) saves them before and restores them after.  train/common/learner/rank_buffers.h and
 * train/server/store/buffers.c say who owns them in a run. */

#ifndef TALLY_MODEL_BUFFERS_H
#define TALLY_MODEL_BUFFERS_H

#include "tally/objective.h"

/* *copy <- an array for the buffers of f, also when it has none; the caller frees
 * it. */
tally_status tally_buffers_allocate(const tally_objective *f, tally_real **copy);

void tally_buffers_save(const tally_objective *f, tally_real *copy);
void tally_buffers_restore(const tally_objective *f, const tally_real *copy);

/* How many leading values are statistics, which may be averaged.  The rest are the loss
 * scale and its counter (loss_scaling.h), which are only ever copied. */
size_t tally_buffers_statistics(const tally_objective *f);

#endif
