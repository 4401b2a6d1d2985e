/* weights.h — saved weights, in a run that is open to look at them. */

#ifndef TALLY_TOOLS_CONSOLE_WEIGHTS_H
#define TALLY_TOOLS_CONSOLE_WEIGHTS_H

#include "tally/run.h"

/* Resolves the options of run again with trainer lockstep, unless its trainer makes an
 * objective of its own, which is then what is looked at.  Local. */
tally_status cli_weights_leave_trainer(tally_run *run);

/* run->w and the buffers of its net <- those below path: a run folder, one checkpoint, or a
 * file of weights; *step: theirs.  Collective. */
tally_status cli_weights_load(tally_run *run, const char *path, uint64_t *step);

#endif
