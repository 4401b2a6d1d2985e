/* extension.h — advice on the learning rate of a run that is resumed with more steps. */

#ifndef TALLY_RUN_CHECKPOINT_SCHEDULE_EXTENSION_H
#define TALLY_RUN_CHECKPOINT_SCHEDULE_EXTENSION_H

#include "tally/run.h"

/* After loading a checkpoint: warns if the learning rate jumps, or has decayed to almost 0.  Local. */
tally_status extension_warn(const tally_run *run);

#endif
