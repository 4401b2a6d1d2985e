/* rollback.h — a run in the memory of its processes, which goes on when one of them is lost. */

#ifndef TALLY_RUN_CHECKPOINT_ROLLBACK_H
#define TALLY_RUN_CHECKPOINT_ROLLBACK_H

#include "tally/run.h"

/* After a loss: a run that has a folder goes on in it.  Before anything is opened. */
void tally_rollback_prepare(tally_run *run);

/* Opens run->folder.  After a loss it waits, for --timeout seconds at most, until the lost
 * process has released the folder's lock.  Collective. */
tally_status tally_rollback_open_folder(tally_run *run, const char *path);

/* Every so many steps (--guard), and before the first one: keeps what a checkpoint would
 * hold.  Collective. */
tally_status tally_rollback_save(tally_run *run, bool first);

/* After a loss, when the newest checkpoint is read, if there is any: goes back to what was
 * kept, if that is later.  Collective. */
tally_status tally_rollback_restore(tally_run *run);

#endif
