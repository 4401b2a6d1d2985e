/* automatic_folder.h — the folder that a command without --output opens when it turns out to be long. */

#ifndef TALLY_RUN_CHECKPOINT_SCHEDULE_AUTOMATIC_FOLDER_H
#define TALLY_RUN_CHECKPOINT_SCHEDULE_AUTOMATIC_FOLDER_H

#include "tally/run.h"

#include "base/file.h"

/* The duration from which a command is long: 15 minutes, or TALLY_LONG_RUN_SECONDS.  Local. */
double automatic_folder_seconds(void);

/* Creates a new directory tally-KIND-DATE-TIME in the working directory, or else in HOME or the
 * temporary directory.  Returns TALLY_FILE if none of them is writable.  Local. */
tally_status automatic_folder_make(const char *kind, char path[TALLY_PATH_MOST]);

/* Gives a run that is training such a folder, and says where.  After a failure on which the ranks
 * have agreed, the run can continue without one.  Collective over the ranks that hold weights. */
tally_status automatic_folder_open(tally_run *run);

/* Writes what a new run has in run->folder before its first checkpoint.  In run/setup/records.c; collective
 * likewise. */
tally_status run_begin_records(tally_run *run);

#endif
