/* stored_paths.h — the paths that a run reads: listed, and seen from another directory.  Local. */

#ifndef TALLY_RUN_RESUME_STORED_PATHS_H
#define TALLY_RUN_RESUME_STORED_PATHS_H

#include "tally/status.h"

#include <jansson.h>

/* Adds the working directory to a description, if it has a name in UTF-8. */
void stored_paths_record(json_t *description);

/* Makes a path in the options absolute if only the recorded directory has it. */
tally_status stored_paths_resolve(json_t *description);

/* key is NULL if the option itself is the path. */
typedef tally_status (*stored_paths_visitor)(const void *context, const char *option,
                                             const char *key, char *path);

/* Calls the visitor for each path in the options, until a call fails. */
tally_status stored_paths_visit(const json_t *description, stored_paths_visitor call,
                                const void *context);

#endif
