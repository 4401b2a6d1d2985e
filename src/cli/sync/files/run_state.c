/* run_state.c — which run a folder holds, and how far it has got. */

#include "cli/sync/files/run_state.h"

#include "base/system/directory.h"
#include "cli/sync/files/disk.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/location.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

tally_status run_state_read(run_state *s, const char *folder)
{
    json_auto_t *description = NULL;
    TALLY_SCOPED uint64_t *steps = NULL;
    char path[TALLY_PATH_MOST];
    sync_entry metrics = {.type = SYNC_FILE, .bytes = UINT64_MAX};
    size_t count;
    bool exists = false;

    *s = (run_state){0};
    if (*folder) TALLY_TRY(tally_directory_has(folder, ".", &exists));
    if (!exists) return TALLY_OK;
    if (tally_description_find(&description, folder) == TALLY_FILE) return TALLY_FILE;
    s->id = tally_description_run(description);
    TALLY_TRY(tally_checkpoint_list(folder, &steps, &count));
    s->step = count ? *steps : 0;
    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(disk_hash(path, &metrics));
    s->metrics_bytes = metrics.bytes;
    memcpy(s->metrics_hash, metrics.hash, sizeof s->metrics_hash);
    return TALLY_OK;
}

run_state run_state_parse(const char *text)
{
    run_state s = {0};
    char *rest;

    s.id = strtoull(text, &rest, 10);
    s.step = strtoull(rest, &rest, 10);
    s.metrics_bytes = strtoull(rest, &rest, 10);
    snprintf(s.metrics_hash, sizeof s.metrics_hash, "%s", rest + strspn(rest, " "));
    return s;
}

const char *run_state_print(run_state s, char text[RUN_STATE_BYTES])
{
    snprintf(text, RUN_STATE_BYTES, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s", s.id,
             s.step, s.metrics_bytes, s.metrics_hash);
    return text;
}

static bool lists(const sync_manifest *m, const char *folder, const char *name)
{
    char path[TALLY_PATH_MOST];

    return !tally_path(path, "%s/%s", folder, name) && manifest_find(m, path);
}

bool run_is_at(const sync_manifest *m, const sync_entry *e, const char *root)
{
    char path[TALLY_PATH_MOST];

    if (e->type != SYNC_FOLDER) return false;
    if (!lists(m, e->path, "manifest.json") && !lists(m, e->path, "checkpoints"))
        return false;
    return !tally_path(path, "%s%s", root, e->path) &&
           location_is_run(path, &(tally_status){TALLY_OK});
}

const char *run_of_path(const command_line *runs, const char *path)
{
    for (size_t i = 0; i < runs->count; i++)
        if (path_is_within(path, runs->words[i])) return runs->words[i];
    return NULL;
}

const char *run_field(const char *kind, const char *folder, const char *own_folder,
                      char name[RUN_FIELD_BYTES])
{
    if (strcmp(folder, own_folder) == 0) return kind;
    snprintf(name, RUN_FIELD_BYTES, "%s:%016" PRIx64, kind,
             (uint64_t)XXH3_64bits(folder, strlen(folder)));
    return name;
}

bool run_file_is_private(const char *path, const char *folder)
{
    return path_is_within(path, folder) &&
           word_matches(path + strlen(folder), "/files-[0-9]*.json");
}
