/* stored_paths.h — the paths that a run reads: seen from another directory, and protected from outputs.  Local. */

#ifndef TALLY_RUN_RESUME_STORED_PATHS_H
#define TALLY_RUN_RESUME_STORED_PATHS_H

#include "tally/status.h"

#include <jansson.h>

/* Adds the working directory to a description, if it has a name in UTF-8. */
void stored_paths_record(json_t *description);

/* Makes a path in the options absolute if only the recorded directory has it. */
tally_status stored_paths_resolve(json_t *description);

/* Returns TALLY_FILE if writing the existing file `output` would replace one of those inputs. */
tally_status stored_paths_protect(const json_t *description, const char *output);

#endif
