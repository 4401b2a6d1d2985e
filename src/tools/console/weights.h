/* weights.h — loads saved weights into a run that is opened for evaluation. */

#ifndef TALLY_TOOLS_CONSOLE_WEIGHTS_H
#define TALLY_TOOLS_CONSOLE_WEIGHTS_H

#include "tally/run.h"

/* Resolves the run's options again with trainer lockstep, unless its trainer defines
 * its own objective, which is then the one evaluated.  Local. */
tally_status cli_weights_leave_trainer(tally_run *run);

/* Loads run->w and the model's buffers from path: a run folder, a checkpoint or a
 * weights file.  *step <- their step.  Collective. */
tally_status cli_weights_load(tally_run *run, const char *path, uint64_t *step);

#endif
