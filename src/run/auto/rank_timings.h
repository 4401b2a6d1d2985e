/* rank_timings.h — times a step on each rank, and combines the timings of all ranks for the cost model. */

#ifndef TALLY_RUN_AUTO_RANK_TIMINGS_H
#define TALLY_RUN_AUTO_RANK_TIMINGS_H

#include "plan/cost/prediction.h"
#include "run/auto/trial.h"

/* Where the time of a step comes from: one of the two is NULL. */
typedef struct step_source {
    const trial_ops *ops;
    const workload *of_program;
    uint64_t steps; /* of that program */
    program_costs costs;
} step_source;

/* *load <- the time of this rank's steps. */
tally_status auto_time_steps(const tally_run *run, step_source steps, workload *load);

/* Collective.  c has this rank's load, and gets the timings of the slowest rank and the speeds of all.
 * times: zeroed, for each replica; the conditions borrow it. */
tally_status auto_gather_timings(const tally_run *run, step_source steps, double *times,
                                 auto_conditions *c);

#endif
