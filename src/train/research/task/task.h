/* task.h — a task turns a model and a data set into an objective and its metrics.
 *
 * A task does not know how training is distributed.  Its gradient may sum over the ranks in
 * tally_samples.peers, and must work on one rank's samples where there are none. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_TASK_H
#define TALLY_TRAIN_RESEARCH_TASK_TASK_H

#include "tally/comm.h"
#include "tally/objective.h"

#include "base/family.h"

/* What a task is opened with.  The strings last until open returns; all other pointers
 * outlive the objective. */
typedef struct task_terms {
    const char *model, *loss, *precision; /* specs */
    const char *adapter, *freeze;         /* as in net_options */
    bool is_inference;
    bool recompute;                /* likewise */
    size_t batch;                  /* samples in one pass through the model */
    const struct net_split *split; /* NULL: the whole model */
    uint64_t seed;
    const tally_source *source;
    /* sampler: that of the objective's source; open from `prepare` on. */
    const tally_sampler *sampler;
    int worker, workers; /* this rank's index among those that compute gradients */
    /* Whether the metrics are logged after the gradient of that step, from 0. */
    bool (*is_logged)(const void *context, uint64_t step);
    const void *context;
} task_terms;

typedef struct metric_writer {
    tally_status (*write)(void *context, const char *name, double value);
    void *context;
} metric_writer;

/* All but `open` are optional, and all but `log_test` are local. */
typedef struct training_task_ops {
    tally_about about;
    /* Fills the zeroed f, which is closed also after a failure.  options outlive it. */
    tally_status (*open)(tally_objective *f, const void *options,
                         const task_terms *terms);
    tally_status (*prepare)(tally_objective *f);
    /* Logs the metrics of a step.  w: the weights if `logs_weights`, else NULL. */
    tally_status (*log_step)(tally_objective *f, const tally_real *w,
                             metric_writer out);
    bool logs_weights;
    /* Enclose the calls of `value` on the test set, which the ranks of c have shared. */
    void (*begin_test)(tally_objective *f);
    tally_status (*log_test)(tally_objective *f, tally_comm *c, metric_writer out);
} training_task_ops;

extern const tally_family tally_task_family;

#define TASK(name) extern const training_task_ops tally_task_##name;
#include "train/research/task/list.def"
#undef TASK

/* The declaration (tally/option.h) of a task whose objective is more than a model's loss. */
#define TASK_WITH_OWN_OBJECTIVE                                                        \
    "rejects own_objective: the task builds its objective from --model and --data\n"   \
    "rejects augment adversary: only --task supervised modifies training samples\n"    \
    "rejects adapter freeze: only --task supervised freezes tensors\n"                 \
    "rejects hessian_probe: the task's objective has no Hessian-vector product\n"

#endif
