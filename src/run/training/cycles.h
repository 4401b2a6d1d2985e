/* cycles.h — the validation set chooses among the cycles of a schedule with restarts. */

#ifndef TALLY_RUN_TRAINING_CYCLES_H
#define TALLY_RUN_TRAINING_CYCLES_H

#include "run/training/hooks.h"

typedef struct run_cycles {
    tally_state state; /* a part of each checkpoint; empty if the run makes no choice */
    step_hook hook;
} run_cycles;

/* Call before the hook that saves checkpoints is added.  Local. */
tally_status cycles_open(tally_run *run);

/* Call once a checkpoint is loaded: a run that validation has ended stays finished.  Local. */
void cycles_resume(tally_run *run);

/* The step of the weights in the checkpoint of `step`: an earlier one if validation has chosen them
 * there.  Local. */
uint64_t cycles_step_of_weights(const char *checkpoint, uint64_t step);

/* The step at which the run ends if no further cycle gains; run->steps is only its limit.  Local. */
uint64_t cycles_earliest_end(const tally_run *run);

#endif
