/* hub.h — models by their name on the Hugging Face Hub, in the Hub's standard cache. */

#ifndef TALLY_MODEL_PRETRAINED_HUB_HUB_H
#define TALLY_MODEL_PRETRAINED_HUB_HUB_H

#include "base/file.h"

enum { TALLY_HUB_NAME_MAX = 200 };

typedef struct tally_hub_model {
    char name[TALLY_HUB_NAME_MAX];     /* "HuggingFaceTB/SmolLM2-135M-Instruct" */
    char revision[TALLY_HUB_NAME_MAX]; /* a branch, a tag or a commit */
} tally_hub_model;

/* dir <- the folder of the model or PEFT adapter that `path` stands for, downloaded if necessary:
 *
 *     OWNER/NAME or OWNER/NAME@REVISION, unless that is a local path
 *     NAME without an owner, only if it is in the cache
 *     a snapshot in a cache that is not there, such as that of another host
 *
 * A snapshot in this host's cache gets the files that it lacks.  Any other path is copied.
 * Returns TALLY_FILE, or fails as reading config.json does.  Local. */
tally_status tally_hub_find(const char *path, char dir[TALLY_PATH_MOST]);

/* cache <- the folder of this host's cache, which need not exist.  Returns TALLY_FILE. */
tally_status tally_hub_cache(char cache[TALLY_PATH_MOST]);

/* Whether a folder is a snapshot in a cache; *m <- its name and commit. */
bool tally_hub_model_of(const char *dir, tally_hub_model *m);

/* Removes the path of this host's cache from a text, which other hosts then have alike. */
void tally_hub_remove_cache_path(char *text);

#endif
