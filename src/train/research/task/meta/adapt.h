/* adapt.h — the inner loop of meta-learning, and the meta-gradients. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_META_ADAPT_H
#define TALLY_TRAIN_RESEARCH_TASK_META_ADAPT_H

#include "tally/objective.h"

#include "base/allocation.h"

/* Samples of one task, each weighted by 1 / their number. */
typedef struct meta_task {
    tally_samples support, query; /* for adaptation, and for evaluation */
} meta_task;

typedef struct meta_adapter {
    tally_objective *f; /* borrowed: the loss of samples */
    double rate;        /* of the steps within a task */
    size_t steps;
    tally_arena memory;      /* owns what follows */
    tally_real *path;        /* w[0], w[1], ... w[steps] */
    tally_real *v, *product; /* as long as the weights */
    tally_real *buffers;     /* those of f, during meta_evaluate */
} meta_adapter;

/* f, rate and steps are set.  Local. */
tally_status meta_adapter_open(meta_adapter *a);
void meta_adapter_close(meta_adapter *a);

/* w[k + 1] <- w[k] - rate grad f(w[k]; s); *score is added to. */
tally_status meta_step(meta_adapter *a, size_t k, tally_samples s, tally_score *score);

/* a->v <- a gradient of the weights w with which a task begins; *score is added to: the
 * loss of its queries once it was learnt.  Local. */
typedef tally_status meta_method(meta_adapter *a, const tally_real *w,
                                 const meta_task *task, tally_score *score);

meta_method meta_maml, meta_fomaml, meta_reptile;

/* loss[k] += that of the queries after k steps, k = 0..steps; *score: after the last.
 * The buffers adapt to this task only, and are restored. */
tally_status meta_evaluate(meta_adapter *a, const tally_real *w, const meta_task *task,
                           double *loss, tally_score *score);

#endif
