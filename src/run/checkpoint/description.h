/* description.h — what a run folder says of its run, as it is read: OUT/manifest.json.
 *
 *     format 1    {"format": "tally run 1", ..., "options": {...}}
 *     format 2    also "run", which its checkpoints name, and a seal (sealed.h)
 *
 * Every checkpoint holds a copy of the description in its own manifest, as "run".  A
 * key more needs no new format, as long as a program that passes it over is right. */

#ifndef TALLY_RUN_CHECKPOINT_DESCRIPTION_H
#define TALLY_RUN_CHECKPOINT_DESCRIPTION_H

#include "tally/status.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

enum { TALLY_RUN_FORMAT = 2 }; /* the one that is written */

/* A description from its text (with a NUL behind it), owned by the caller: whole, of a
 * format that this build knows, with an object "options".  path begins the sentence of
 * a failure. TALLY_CORRUPT when it is not what was written, TALLY_FORMAT for a newer
 * format and for what is none. */
tally_status tally_description_parse(json_t **description, const char *path,
                                     const char *text, size_t n);

/* That of a run folder, of one checkpoint, or of a file of weights; owned by the caller.  A folder that has
 * lost its manifest.json is described by its newest checkpoint.  TALLY_FILE when
 * nothing does, or it cannot be read.  Local. */
tally_status tally_description_read(json_t **description, const char *path);

/* The same, but NULL when nothing does. */
tally_status tally_description_find(json_t **description, const char *path);

/* Whether path is one file of weights, whose metadata may have the description, as
 * `tally export` writes it: under this name. */
bool tally_description_is_embedded(const char *path);
#define TALLY_DESCRIPTION_KEY "tally"

/* Its "run": the same for all processes of a run, and in its checkpoints; 0: not
 * known. */
uint64_t tally_description_run(const json_t *description);

#endif
