/* description.h — reads the description of a run, OUT/manifest.json.
 *
 *     format 1    {"format": "tally run 1", ..., "options": {...}}
 *     format 2    adds "run", the id in its checkpoints, and a checksum (checked_json.h)
 *     format 3    no missing key selects other rules; migrate.h converts the formats before it
 *
 * Every checkpoint's own manifest holds a copy of the description, as "run".  A new key
 * needs no new format if a reader that ignores it stays correct. */

#ifndef TALLY_RUN_CHECKPOINT_DESCRIPTION_H
#define TALLY_RUN_CHECKPOINT_DESCRIPTION_H

#include "tally/comm.h"
#include "tally/status.h"

#include "data/json.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

enum { TALLY_RUN_FORMAT = 3 }; /* the one that is written */

#define TALLY_RUN_FORMAT_NAME "tally run 3"

/* Parses NUL-terminated text; the caller owns the result.  Checks the checksum, the
 * format and that "options" is an object.  path is used in error messages.  Returns
 * TALLY_CORRUPT if the text was modified, TALLY_FORMAT if it is newer or no
 * description. */
tally_status tally_description_parse(json_t **description, const char *path,
                                     const char *text, size_t n);

/* Reads the description of a run folder, a checkpoint or a weights file; the caller
 * owns it.  A folder without manifest.json is described by its newest checkpoint.
 * Returns TALLY_FILE if there is none or it cannot be read.  Local. */
tally_status tally_description_read(json_t **description, const char *path);

/* Reads the description of a run, if it has one: a missing description gives NULL and no
 * error. */
tally_status tally_description_find(json_t **description, const char *path);

/* A description by which a Hugging Face folder is evaluated like a run, without data.  Its
 * matrices are frozen, by the description or by an adapter, so they stay in the files.
 * Returns the errors of reading its config. */
tally_status tally_description_of_published(json_t **description, const char *dir,
                                            bool has_adapter);

/* Whether path is a single weights file.  `tally export` embeds the description in the
 * metadata of such a file, under TALLY_DESCRIPTION_KEY. */
bool tally_description_is_embedded(const char *path);
#define TALLY_DESCRIPTION_KEY "tally"

/* In a migrated description whose data may have another hash or other blocks without having changed.  In a
 * checkpoint its value is the stored hash, if the same rows still have that one; otherwise "". */
#define UNCHECKED_DATA_KEY "unchecked_data"

/* Returns the id of the run, which its processes and checkpoints share; 0 if
 * unknown. */
uint64_t tally_description_run(const json_t *description);

/* The stored value of an option; "" if it has none. */
static inline const char *tally_description_option(const json_t *description,
                                                   const char *name)
{
    return tally_json_text_at(json_object_get(description, "options"), name);
}

/* An array with the checkpoint that each resume has loaded (lineage.h), or null. */
#define TALLY_RESUMES_KEY "resumes"

#endif
