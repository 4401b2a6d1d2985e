/* trial.h — times a few training steps and the work of an exchange, without a network. */

#ifndef TALLY_RUN_AUTO_TRIAL_H
#define TALLY_RUN_AUTO_TRIAL_H

#include "tally/run.h"

#include "train/cost.h"

/* How run.c opens and closes a run that borrows its data, has no monitors and writes nothing. */
typedef struct trial_ops {
    tally_status (*open)(tally_run *trial, tally_comm *c, const tally_source *source);
    void (*close)(tally_run *trial);
} trial_ops;

typedef struct trial_result {
    double step_seconds; /* without an exchange; 0: no step was completed */
    uint64_t steps;      /* that the real run will take */
    cost_sizes sizes;    /* of what this rank exchanges */
} trial_result;

/* Trains a copy of `run`, whose data is open, as one replica; `run` does not change.  A failure
 * of the copy is left for the run itself to report.  Collective. */
tally_status trial_take_steps(const tally_run *run, const trial_ops *ops,
                              trial_result *result);

/* With the default rank of PowerSGD. */
cost_sizes trial_sizes_of(const tally_objective *f);

/* *seconds <- what that exchange computes for each weight, on one rank.  Local. */
tally_status trial_time_exchange(const char *exchange, const char *codec,
                                 double *seconds);

#endif
