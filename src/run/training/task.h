/* task.h — connects a run's task to its data and its metrics. */

#ifndef TALLY_RUN_TRAINING_TASK_H
#define TALLY_RUN_TRAINING_TASK_H

#include "model/net.h"
#include "run/training/hooks.h"
#include "train/research/task/task.h"

typedef struct run_task {
    /* ops: NULL: the objective is a trainer's or a program's. */
    const training_task_ops *ops;
    void *options; /* owned */
    step_hook hook;
} run_task;

/* A local objective that is closed on every return; it starts as {0}. */
#define SCOPED_OBJECTIVE __attribute__((cleanup(tally_objective_close))) tally_objective

/* Opens run->net as the objective of --task, and adds the hook for its metrics.  t must not
 * move, and is closed after run->net.  Local. */
tally_status run_task_open(run_task *t, tally_run *run);

/* f <- the network that supervised learning with the options o would open for a stage, only
 * to be measured.  Local. */
tally_status run_task_describe(const tally_config *o, const tally_source *source,
                               net_split split, tally_objective *f);

/* f <- the network of supervised learning for a stage, with its memory unless the split
 * describes it. */
tally_status run_task_open_network(const tally_config *o, const tally_source *source,
                                   net_split split, tally_objective *f);
void run_task_close(run_task *t);

/* The run's sampler is open.  Local. */
tally_status run_task_prepare(const run_task *t, tally_run *run);

/* Enclose the evaluation of the test set.  The second is collective over the holders. */
void run_task_begin_test(const run_task *t, tally_run *run);
tally_status run_task_log_test(const run_task *t, tally_run *run);

#endif
