/* results.c — the files with which a program starts the next launch of an elastic job.
 *
 * They are its inputs, overlaid by what has been fetched, and then by what ranks of the launching host
 * may have written.  Those work on the user's files, so any change since the job's start counts. */

#include "cli/sync/fetch/journal.h"
#include "cli/sync/job.h"

#include <string.h>

void sync_omit_changed(sync_job *job)
{
    EACH_ENTRY(e, &job->inputs.files.manifest)
    {
        if (e->type == SYNC_FILE && disk_has_changed(e)) e->type = SYNC_ABSENT;
    }
}

static tally_status list_places(file_set *set, const command_line *places)
{
    for (size_t i = 0; i < places->count; i++)
        if (tally_file_exists(places->words[i]) &&
            !path_contains_home(places->words[i]))
            TALLY_TRY(file_set_add(set, places->words[i], SCOPE_VISIBLE));
    return TALLY_OK;
}

static tally_status add_local_changes(const sync_job *job, sync_journal *j)
{
    __attribute__((cleanup(file_set_close))) file_set now = {0};
    const command_line *excluded = &job->plan->request->sync_excluded;
    const sync_inputs *in = &job->inputs;
    SCOPED_COMMAND folders = {0};

    if (path_contains_home(job->directory))
        sync_say(
            "WARNING: new files of this host's ranks in %s do not reach the other hosts; start the job in a folder of its own",
            job->directory);
    for (size_t i = 0; i < excluded->count; i++)
        TALLY_TRY(exclusion_add_option(&now.rules, excluded->words[i]));
    command_add(&folders, "%s", job->directory);
    EACH_ENTRY(e, &in->files.manifest)
    {
        if (json_object_get(in->files.scopes, e->path))
            command_add(&folders, "%s", e->path);
        if (disk_has_changed(e)) TALLY_TRY(journal_set_version(j, e->path, e->path));
    }
    TALLY_TRY(list_places(&now, &folders));
    TALLY_TRY(list_places(&now, &in->outputs));
    EACH_ENTRY(e, &now.manifest)
    {
        if (!strstr(e->path, ".conflict-") && record_precedes(&job->record, e->path))
            TALLY_TRY(journal_set_version(j, e->path, e->path));
    }
    return TALLY_OK;
}

static tally_status overlay(file_set *files, const char *path, sync_entry e)
{
    char parent[TALLY_PATH_MOST];

    e.path = path;
    if (e.type == SYNC_SPECIAL) e.type = SYNC_ABSENT;
    TALLY_TRY(tally_path(parent, "%s", path));
    if (e.type != SYNC_ABSENT && path_to_parent(parent) &&
        !manifest_find(&files->manifest, parent))
        TALLY_TRY(file_set_add_empty(files, parent));
    return e.type != SYNC_ABSENT || manifest_find(&files->manifest, path)
               ? manifest_put(&files->manifest, &e)
               : TALLY_OK;
}

/* A link or a file may have taken the place of a folder. */
static tally_status drop_orphans(sync_manifest *m)
{
    char path[TALLY_PATH_MOST];

    EACH_ENTRY(e, m)
    {
        TALLY_TRY(tally_path(path, "%s", e->path));
        path_to_parent(path);
        const sync_entry *parent = manifest_find(m, path);

        if (parent && parent->type != SYNC_FOLDER) e->type = SYNC_ABSENT;
    }
    return TALLY_OK;
}

tally_status sync_take_results(sync_job *job)
{
    __attribute__((cleanup(journal_close))) sync_journal j = {0};
    SCOPED_MANIFEST found = {0};
    char target[TALLY_PATH_MOST];
    sync_entry e;

    TALLY_TRY(journal_read(&j, &job->record));
    if (*record_text(&job->record, "local")) TALLY_TRY(add_local_changes(job, &j));
    EACH_ENTRY(version, &j.versions)
    {
        TALLY_TRY(disk_inspect(version->target, &e, target));
        TALLY_TRY(manifest_put(&found, &e));
    }
    TALLY_TRY(sync_snapshot_results(job, &found));
    EACH_ENTRY(version, &j.versions)
    {
        TALLY_TRY(overlay(&job->inputs.files, version->path,
                          *manifest_find(&found, version->target)));
    }
    return drop_orphans(&job->inputs.files.manifest);
}
