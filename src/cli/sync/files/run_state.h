/* run_state.h — which run a folder holds, and how far it has got. */

#ifndef TALLY_CLI_SYNC_FILES_RUN_STATE_H
#define TALLY_CLI_SYNC_FILES_RUN_STATE_H

#include "cli/sync/files/manifest.h"

enum { RUN_STATE_BYTES = 128 };

/* All is zero if there is no run. */
typedef struct run_state {
    uint64_t id, step; /* the step of its newest checkpoint */
    uint64_t metrics_bytes;
    char metrics_hash[SYNC_HASH_BYTES];
} run_state;

/* A missing or damaged file leaves zeros.  An I/O error is TALLY_FILE. */
tally_status run_state_read(run_state *s, const char *folder);
run_state run_state_parse(const char *text);
const char *run_state_print(run_state s, char text[RUN_STATE_BYTES]);

/* Whether the path is a host's list of its files under --shards local, which stays on that host. */
bool run_file_is_private(const char *path, const char *folder);

#endif
