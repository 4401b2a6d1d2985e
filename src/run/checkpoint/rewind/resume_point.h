/* resume_point.h — what --resume and --output ask for: which checkpoint continues in which folder.
 *
 *     --resume RUN                      the newest checkpoint, in RUN
 *     --resume RUN/checkpoints/step-N   that checkpoint, in RUN; likewise RUN/best
 *     --resume ANY --output NEW         that checkpoint or the newest of a run, in NEW
 *
 * A command that the folder records as the last to continue it (rewind.h) resumes the newest
 * checkpoint there.  All functions are local. */

#ifndef TALLY_RUN_CHECKPOINT_REWIND_RESUME_POINT_H
#define TALLY_RUN_CHECKPOINT_REWIND_RESUME_POINT_H

#include "tally/run.h"

#include "base/file.h"
#include "plan/request/settings.h"

#include <jansson.h>

typedef struct resume_point {
    char folder[TALLY_PATH_MOST];     /* in which the run continues */
    char checkpoint[TALLY_PATH_MOST]; /* to go back to, which may be missing; or "" */
    uint64_t command; /* a hash of that and the given options; 0: it does not go back */
    bool changes_folder;
} resume_point;

/* request has the settings of the command: before stored ones are added, or after
 * resume_point_mark.  Only with may_fork does a run folder continue in another. */
tally_status resume_point_find(resume_point *p, const char *resume, const settings *s,
                               bool may_fork);

/* After the stored options were added: makes the request name the folder and keep the hash. */
tally_status resume_point_mark(const resume_point *p, settings *request);

/* Whether the command has yet to go back in the folder with this description, which may be NULL. */
bool resume_point_is_pending(const resume_point *p, const json_t *current);

/* *description <- the one with which a pending command begins, including its record. */
tally_status resume_point_describe(const resume_point *p, const json_t *current,
                                   json_t **description);

/* *description <- that of the folder on this disk, or the above if the command *is_pending. */
tally_status resume_point_read(const resume_point *p, json_t **description,
                               bool *is_pending);

/* Goes back on this disk if that is pending, for a launcher that then copies the folder. */
tally_status resume_point_apply(const resume_point *p);

#endif
