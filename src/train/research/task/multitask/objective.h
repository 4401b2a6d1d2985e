/* objective.h — the multi-task objective, and what is measured of its tasks. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_MULTITASK_OBJECTIVE_H
#define TALLY_TRAIN_RESEARCH_TASK_MULTITASK_OBJECTIVE_H

#include "model/custom.h"
#include "train/research/task/multitask/combine.h"
#include "train/research/task/multitask/targets.h"

/* What the run minimises. */
typedef struct multitask_objective {
    bool (*is_logged)(const void *context, uint64_t step);
    const void *context;
    const struct multitask *options;
    multitask_combine *combine;
    multitask_targets targets;
    custom_net net;
    custom_plan gradients, values;
    size_t count, length;          /* tasks; weights of the network */
    tally_span trunk, last_shared; /* the latter: the trunk's last layer with weights */
    const tally_tensor *learned;   /* the log variances, or NULL */
    double given[MULTITASK_MOST];
    tally_real *each; /* owned: count × length, this rank's part of each gradient */
    tally_real *all;  /* owned: count × trunk, the sums over ranks; NULL: one rank */
    double product[MULTITASK_MOST * MULTITASK_MOST];
    double loss[MULTITASK_MOST]; /* of each task in the last step that was shown */
    double conflict;             /* likewise */
    bool measured;               /* they have not been logged yet */
} multitask_objective;

/* ---- statistics.c: over all ranks in s.peers, and then collective ---- */

/* m->product <- the inner products of the tasks' gradients in a part of the trunk. */
tally_status multitask_compare(multitask_objective *m, tally_samples s,
                               tally_span over);

/* Records the tasks' losses and conflict for the metrics of this step, after comparing the
 * whole trunk.  scale: the loss scale of mixed precision. */
tally_status multitask_record(multitask_objective *m, tally_samples s,
                              const tally_real *loss, double scale);

/* Completes `step` by the mean losses and the gradient norms of the last shared layer,
 * whatever s.weight is.  mean: room for a value per task, and one more. */
tally_status multitask_measure(multitask_objective *m, tally_samples s,
                               const tally_real *loss, double *mean,
                               multitask_step *step);

#endif
