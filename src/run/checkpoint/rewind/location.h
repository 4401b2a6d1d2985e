/* location.h — what a path on the command line names, and whether a command may write there.
 * All functions are local, and write nothing.
 *
 * An I/O error sets *status, and the answer then means nothing.  If *status is already a failure, it
 * stays, so one check serves a series of calls. */

#ifndef TALLY_RUN_CHECKPOINT_REWIND_LOCATION_H
#define TALLY_RUN_CHECKPOINT_REWIND_LOCATION_H

#include "base/file.h"

#include <jansson.h>

bool location_is_checkpoint(const char *path, tally_status *status);
bool location_is_run(const char *path, tally_status *status);

/* Whether the path, or the target of its links, is RUN/best or RUN/checkpoints/step-N of a run
 * folder.  That checkpoint need not exist.  run <- RUN, and name <- the rest of the path. */
bool location_find_run(const char *path, char run[TALLY_PATH_MOST],
                       char name[TALLY_PATH_MOST], tally_status *status);

/* Whether RUN/best is something that no run has written. */
bool location_has_foreign_best(const char *run, tally_status *status);

/* Whether RUN/model holds weights or another run, which a run's copy of a config never does. */
bool location_has_foreign_model(const char *run, tally_status *status);

/* Returns TALLY_FILE if the files of a run or a search would damage what the folder holds: it is
 * a checkpoint or another part of a run, a published model, or has another program's
 * manifest.json. */
tally_status location_check_folder(const char *path);

#endif
