/* portable_paths.h — the names by which an export refers to files, without an absolute path.  Local. */

#ifndef TALLY_RUN_WEIGHTS_PORTABLE_PATHS_H
#define TALLY_RUN_WEIGHTS_PORTABLE_PATHS_H

#include "base/file.h"

#include <jansson.h>

/* name <- that of a model's folder: OWNER/NAME@COMMIT on the Hub, else a path from the working
 * directory, or ".../NAME" if the two share no folder. */
tally_status portable_model_name(const char *folder, char name[TALLY_PATH_MOST]);

/* Replaces the paths in a description, and adds a link to its base model (model_links.h). */
tally_status portable_description(json_t *description);

/* The same for a schema alone, which may be NULL. */
tally_status portable_schema(json_t *schema);

#endif
