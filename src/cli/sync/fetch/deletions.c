/* deletions.c — keeps the old and the new parts of a replaced folder apart.
 *
 * A file that the job has deleted moves to the backups if its folder gets new files.  Otherwise it
 * may be an input that the job has only cleared from its host, and it stays, with a warning.  The
 * job cannot have deleted files that were never sent, so those too get a warning. */

#include "cli/sync/fetch/merge.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_new(const sync_merge *m, const sync_source *s, const sync_entry *e)
{
    const sync_entry *base = manifest_find(&s->base, e->path);

    return (!base || base->type != e->type) && !merge_is_run_file(m, e->path);
}

/* The new results and their folders, without the working directory and the folders above it. */
static void find_renewed(const sync_merge *m, const sync_source *s, json_t *renewed)
{
    char path[TALLY_PATH_MOST];

    EACH_ENTRY(e, &s->results)
    {
        if (!is_new(m, s, e) || tally_path(path, "%s", e->path)) continue;
        do
            json_object_set_new_nocheck(renewed, path, json_true());
        while (path_to_parent(path) &&
               !path_is_within(record_text(m->record, "directory"), path));
    }
}

/* Tests the nearest folder that the job has left. */
static bool is_superseded(const sync_source *s, const sync_entry *e,
                          const json_t *renewed)
{
    char path[TALLY_PATH_MOST];

    snprintf(path, sizeof path, "%s", e->path);
    while (!json_object_get(renewed, path))
        if (!manifest_find(&s->deleted, path) || !path_to_parent(path)) return false;
    return true;
}

/* A link may have taken the place of one of its folders. */
static bool is_in_place(const sync_entry *e)
{
    char parent[TALLY_PATH_MOST], real[TALLY_PATH_MOST];
    sync_entry here;

    return !disk_inspect(e->path, &here, real) && here.type == e->type &&
           !tally_path(parent, "%s", e->path) && path_to_parent(parent) &&
           realpath(parent, real) && strcmp(real, parent) == 0;
}

static void remove_deleted(sync_merge *m, sync_source *s, const json_t *renewed,
                           merge_names *left)
{
    for (size_t i = s->deleted.count; i-- > 0;) {
        const sync_entry *e = &s->deleted.at[i];
        const bool is_of_run = merge_is_run_file(m, e->path);
        const bool removes =
            is_of_run || m->ending->is_elastic || is_superseded(s, e, renewed);

        if (!is_in_place(e)) continue;
        if (removes)
            source_check(s, journal_set_version(&m->journal, e->path, e->path));
        if (is_of_run) continue; /* run_folder.c decides */
        if (e->type == SYNC_FOLDER) {
            if (removes) rmdir(e->path);
        } else if (!removes || !merge_is_present(e, e->path) ||
                   backup_keep(m, e->path, true) || unlink(e->path) != 0) {
            merge_note(m, left, e->path);
        }
    }
}

static const char *extension(const char *path)
{
    const char *dot = strrchr(word_basename(path), '.');

    return dot ? dot : "";
}

/* Whether the folder here has an entry with that extension that is older than the job and was not
 * sent.  The source's base lists every folder with a new result. */
static bool has_unsent(const sync_merge *m, const sync_source *s, const char *folder,
                       const char *wanted)
{
    SCOPED_LISTING names = {0};
    char path[TALLY_PATH_MOST];

    if (disk_list(&names, folder)) return false;
    for (int i = 0; i < names.count; i++) {
        const char *name = names.at[i]->d_name;

        if (!word_matches(name, ".* __pycache__") &&
            strcmp(extension(name), wanted) == 0 &&
            !tally_path(path, "%s/%s", folder, name) &&
            !manifest_find(&s->base, path) && !manifest_find(&s->results, path) &&
            !record_precedes(m->record, path))
            return true;
    }
    return false;
}

static void find_mixed(const sync_merge *m, const sync_source *s, json_t *tested,
                       merge_names *mixed)
{
    char folder[TALLY_PATH_MOST], key[TALLY_PATH_MOST];

    EACH_ENTRY(e, &s->results)
    {
        if (!is_new(m, s, e) || tally_path(folder, "%s", e->path) ||
            !path_to_parent(folder) ||
            path_is_within(record_text(m->record, "directory"), folder) ||
            fields_have(m->record->fields, "output", e->path) ||
            tally_path(key, "%s/*%s", folder, extension(e->path)) ||
            json_object_get(tested, key))
            continue;
        json_object_set_new_nocheck(tested, key, json_true());
        if (has_unsent(m, s, folder, extension(e->path))) merge_note(m, mixed, key);
    }
}

void merge_deletions(sync_merge *m)
{
    json_auto_t *renewed = json_object(), *tested = json_object();
    merge_names left = {0}, mixed = {0};

    EACH_SOURCE(s, m) find_renewed(m, s, renewed);
    EACH_SOURCE(s, m)
    {
        if (s->has_failed) continue;
        remove_deleted(m, s, renewed, &left);
        find_mixed(m, s, tested, &mixed);
    }
    if (left.count)
        sync_say("WARNING: deleted by the job, but kept here: %s", left.text);
    if (mixed.count)
        sync_say(
            "WARNING: new results are now beside older files that were not copied to the hosts: %s; to copy a folder, add --sync-include PATH",
            mixed.text);
}
