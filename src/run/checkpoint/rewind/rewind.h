/* rewind.h — takes a run folder back to an earlier checkpoint.
 *
 * A run has gone back as soon as its manifest has this record, which every later checkpoint copies:
 *
 *     "rewind": {"steps": [1000, 900],    the step of each time that the run went back
 *                "checkpoint": "/runs/a/best", "id": "...", "command": "...",    of the last time
 *                "continued": true}       another command has continued the run since
 *
 * The other files follow in rewind_apply.  Every start of the run calls it, so it also completes
 * what a kill has interrupted, and updates a host that was absent.  All functions are local, and
 * take NULL for the record of a run that never went back. */

#ifndef TALLY_RUN_CHECKPOINT_REWIND_REWIND_H
#define TALLY_RUN_CHECKPOINT_REWIND_REWIND_H

#include "base/file.h"

#include <jansson.h>

#define REWIND_KEY           "rewind"
#define REWIND_CONTINUED_KEY "continued"

/* *record <- the successor of `previous` for going back to the checkpoint; the caller owns it. */
tally_status rewind_record(json_t **record, const json_t *previous,
                           const char *checkpoint, uint64_t command);

/* How often the run has gone back, and to which step last; 0 if it has not. */
size_t rewind_count(const json_t *record);
uint64_t rewind_step(const json_t *record);

/* Whether the command has already gone back: it has made the folder, or was the last to continue the
 * run in it. */
bool rewind_is_repeated(const json_t *record, uint64_t command, bool changes_folder);

/* path <- OUT/abandoned-N, the run folder with what the last rewind has set aside. */
tally_status rewind_abandoned_path(char path[TALLY_PATH_MOST], const char *out,
                                   const json_t *record);

/* Sets aside what the run has abandoned, and links the checkpoint into OUT/checkpoints.  The caller
 * holds the lock.  is_new: the record has just been written. */
tally_status rewind_apply(const char *out, const json_t *record, bool is_new);

/* Makes OUT/abandoned-STEP, with STEP as in a checkpoint's name, a run folder with all checkpoints of
 * OUT, of which that is the newest.  The caller holds the lock. */
tally_status rewind_abandon_all(const char *out, uint64_t step);

#endif
