/* rewards.h — logs the rewards and margins of preference pairs; other runs have none. */

#ifndef TALLY_RUN_METRICS_REWARDS_H
#define TALLY_RUN_METRICS_REWARDS_H

#include "tally/run.h"

/* Logs the means over the steps since the last call.  Collective on run->crew. */
tally_status run_rewards_log_training(tally_run *run);

/* These calls enclose an evaluation, and log its rewards.  The second is collective on
 * run->crew. */
void run_rewards_begin_evaluation(tally_run *run);
tally_status run_rewards_log_evaluation(tally_run *run, tally_split split);

#endif
