/* lock.h — the lock of a run folder. */

#ifndef TALLY_RUN_CHECKPOINT_LOCK_H
#define TALLY_RUN_CHECKPOINT_LOCK_H

#include "base/system/lock_file.h"

/* Returns TALLY_BUSY, and names the owner, if another run is using the folder.  timeout: as in a
 * tally_lock_request. */
tally_status tally_lock_take(tally_lock **lock, const char *folder, int timeout);

/* Returns TALLY_BUSY if this rank belongs to a launch of `tally launch --elastic`, and a
 * later one has claimed the folder.  For any rank. */
tally_status tally_lock_check_launch(const char *folder);

#endif
