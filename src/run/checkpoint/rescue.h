/* rescue.h — saves the last state of a run whose folder has disappeared. */

#ifndef TALLY_RUN_CHECKPOINT_RESCUE_H
#define TALLY_RUN_CHECKPOINT_RESCUE_H

#include "tally/run.h"

#include "run/checkpoint/folder.h"

/* Call after a failed save and at the end.  If the run's folder is no longer the one
 * that it opened, saves `what` in a new folder and returns TALLY_FILE with a message
 * that names it.  Otherwise preserves the thread's last error.  Collective over the
 * checkpoint ranks. */
tally_status tally_rescue(tally_run *run, const tally_checkpoint *what);

#endif
