/* recovery.h — how the components of a run resume without a rank's private state. */

#ifndef TALLY_RUN_CHECKPOINT_RANKS_RECOVERY_H
#define TALLY_RUN_CHECKPOINT_RANKS_RECOVERY_H

#include "tally/run.h"

#include "run/checkpoint/folder.h"

/* Before a load: completes `what` and its parts from the declarations of the components.  Local. */
void recovery_declare(const tally_run *run, tally_checkpoint *what, tally_part *parts);

/* After it: repairs the state that depends on what was reset, and says what that is.  Collective
 * over the checkpoint ranks. */
tally_status recovery_complete(tally_run *run, const tally_checkpoint *what);

#endif
