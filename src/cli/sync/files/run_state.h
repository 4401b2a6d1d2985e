/* run_state.h — which run a folder holds, and how far it has got. */

#ifndef TALLY_CLI_SYNC_FILES_RUN_STATE_H
#define TALLY_CLI_SYNC_FILES_RUN_STATE_H

#include "cli/launch/words.h"
#include "cli/sync/files/manifest.h"

enum { RUN_STATE_BYTES = 128, RUN_FIELD_BYTES = 32 };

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

/* Whether the entry of a manifest is a run folder.  root: that of its paths on this disk, or "". */
bool run_is_at(const sync_manifest *m, const sync_entry *e, const char *root);

/* The run folder in the list that has the path, or NULL. */
const char *run_of_path(const command_line *runs, const char *path);

/* The name of a field of a record or a reply that is about one run: kind itself for own_folder, the
 * run folder of tally train, and otherwise KIND:HASH. */
const char *run_field(const char *kind, const char *folder, const char *own_folder,
                      char name[RUN_FIELD_BYTES]);

/* Whether the path is a host's list of its files under --shards local, which stays on that host. */
bool run_file_is_private(const char *path, const char *folder);

#endif
