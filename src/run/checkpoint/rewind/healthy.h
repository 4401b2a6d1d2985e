/* healthy.h — keeps the last checkpoint before the loss collapsed, and says how to go back to it. */

#ifndef TALLY_RUN_CHECKPOINT_REWIND_HEALTHY_H
#define TALLY_RUN_CHECKPOINT_REWIND_HEALTHY_H

#include "tally/run.h"

/* These functions are for the checkpoint ranks, and do nothing without a run folder. */

/* After run_outcome_begin: restores what the resumed checkpoint knows of the loss.  Collective. */
tally_status healthy_begin(tally_run *run);

/* Confirms the last checkpoint as healthy, or advises going back after a collapse; call it
 * after run_outcome_step.  Local. */
void healthy_step(tally_run *run, const tally_score *score);

/* Before the checkpoint of this step is saved: adds to its description.  Collective. */
tally_status healthy_describe(tally_run *run);

/* Judges the last checkpoint after training has ended with this status.  Local. */
void healthy_end(tally_run *run, tally_status status);

#endif
