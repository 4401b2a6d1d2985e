/* rescue.h — the last state of a run whose folder is no longer there. */

#ifndef TALLY_RUN_CHECKPOINT_RESCUE_H
#define TALLY_RUN_CHECKPOINT_RESCUE_H

#include "tally/run.h"

#include "run/checkpoint/folder.h"

/* To be asked after a save that failed, and at the end: whether the run's folder is the
 * one that it opened.  If not, the state of `what` goes into a new folder, and the
 * failure that ends the run says where: TALLY_FILE.  Keeps the thread's last failure
 * when the folder stands.  Collective over the holders. */
tally_status tally_rescue(tally_run *run, const tally_checkpoint *what);

#endif
