/* step_cost.h — the cost of a step of a run that is not open. */

#ifndef TALLY_RUN_STEP_COST_H
#define TALLY_RUN_STEP_COST_H

#include "train/cost.h"

/* Notes how a run whose data is open would normalize its batches. */
void run_describe_statistics(const tally_run *run, cost_job *job);

/* train_cost, with the buckets and the batch normalization that a new run with these options would
 * have on that network.  Local. */
tally_status run_step_cost(cost_job job, step_cost *cost);

#endif
