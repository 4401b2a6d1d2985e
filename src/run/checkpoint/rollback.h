/* rollback.h — takes in-memory snapshots of a run, and restores one after a lost
 * process. */

#ifndef TALLY_RUN_CHECKPOINT_ROLLBACK_H
#define TALLY_RUN_CHECKPOINT_ROLLBACK_H

#include "tally/run.h"

#include "run/auto/choice.h"

/* Whether the ranks were restarted after a loss, and have a run folder to resume in. */
bool tally_rollback_has_folder(const tally_run *run);

/* After a loss in a run without a folder, sets the run's snapshot_description, which has its options
 * and files as JSON. */
tally_status tally_rollback_recall_description(const tally_run *run);

/* Opens run->folder.  After a loss it waits, for --timeout seconds at most, until the lost
 * process has released the folder's lock.  Collective. */
tally_status tally_rollback_open_folder(tally_run *run, const char *path);

/* Takes a snapshot of what a checkpoint would hold, if one is due: before the first
 * step and every --snapshot-every steps.  Collective. */
tally_status tally_rollback_save(tally_run *run, bool first);

/* After a loss, restores the snapshot unless the checkpoint that was loaded is newer.
 * Collective. */
tally_status tally_rollback_restore(tally_run *run);

/* After a loss: *choice <- that of --strategy auto in the snapshot; false if there is no snapshot.
 * Local. */
bool tally_rollback_recall_choice(const tally_run *run, auto_choice *choice);

#endif
