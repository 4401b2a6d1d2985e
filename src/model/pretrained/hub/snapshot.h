/* snapshot.h — the files of a Hub model that Tally needs, and whether a cache has them. */

#ifndef TALLY_MODEL_PRETRAINED_HUB_SNAPSHOT_H
#define TALLY_MODEL_PRETRAINED_HUB_SNAPSHOT_H

#include "base/file.h"

#include <jansson.h>

typedef enum tally_snapshot_state {
    TALLY_SNAPSHOT_ABSENT,  /* it lacks weights */
    TALLY_SNAPSHOT_PARTIAL, /* it lacks another file that Tally reads */
    TALLY_SNAPSHOT_USABLE,  /* it is not known to, but a download may add files */
    TALLY_SNAPSHOT_COMPLETE
} tally_snapshot_state;

typedef struct tally_snapshot {
    char dir[TALLY_PATH_MOST]; /* CACHE/models--OWNER--NAME/snapshots/COMMIT */
    tally_snapshot_state state;
    char missing[128]; /* the file that a partial one lacks */
} tally_snapshot;

/* Sets the other fields from s->dir. */
void tally_snapshot_check(tally_snapshot *s);

bool tally_snapshot_is_adapter(const char *dir);

/* New arrays of patterns: all files but the weights, and the weights, which those files name. */
json_t *tally_snapshot_small_files(void);
json_t *tally_snapshot_weight_files(const char *dir);

#endif
