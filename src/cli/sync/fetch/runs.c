/* runs.c — finds the run folders among a job's results, and the files to fetch of each. */

#include "cli/sync/fetch/merge.h"

#include <string.h>

static const char run_files[] = RUN_RECORDS
    " /lock /checkpoints /checkpoints/step-* /best /best/* /probes /probes/* /abandoned-*";

const sync_entry *merge_find_checkpoint(const sync_manifest *m, const char *folder,
                                        const char *path,
                                        char checkpoint[TALLY_PATH_MOST])
{
    static const char steps[] = "/checkpoints/step-";
    const char *name = path + strlen(folder);
    char manifest[TALLY_PATH_MOST];

    if (strncmp(name, steps, sizeof steps - 1) == 0)
        name += sizeof steps - 1;
    else if (!path_is_within(name++, "/best"))
        return NULL;
    snprintf(checkpoint, TALLY_PATH_MOST, "%.*s",
             (int)(name + strcspn(name, "/") - path), path);
    return tally_path(manifest, "%s/manifest.json", checkpoint)
               ? NULL
               : manifest_find(m, manifest);
}

static bool is_temporary(const char *name)
{
    return word_matches(name, "/lock /lock.new /.seen-* *.partial *.partial/*");
}

bool merge_is_run_file(const sync_merge *m, const char *path)
{
    const char *folder = run_of_path(&m->runs, path);

    return path_is_within(path, record_text(m->record, "folder")) ||
           (folder && word_matches(path + strlen(folder), run_files));
}

static bool is_change(const sync_source *s, const sync_entry *e, const char *folder)
{
    return path_is_within(e->path, folder) && e->type != SYNC_FOLDER &&
           !is_temporary(e->path + strlen(folder)) && source_has_changed(s, e);
}

void source_choose_run(const sync_merge *m, sync_source *s, const char *folder)
{
    char name[RUN_FIELD_BYTES];

    s->run = run_state_parse(
        fields_last(s->replies, record_run_field(m->record, "run", folder, name)));
    s->has_run = false;
    EACH_ENTRY(e, &s->listed) s->has_run |= is_change(s, e, folder);
}

/* A folder is merged file by file if it holds the working directory, or no run of Tally's, or if the
 * program has deleted the run that was sent and begun another. */
static bool is_mergeable(const sync_merge *m, const char *folder)
{
    char name[RUN_FIELD_BYTES];
    const run_state sent = run_state_parse(
        record_text(m->record, record_run_field(m->record, "sent", folder, name)));
    bool has_run = false;

    if (path_is_within(record_text(m->record, "directory"), folder)) return false;
    EACH_SOURCE(s, m)
    {
        source_choose_run(m, s, folder);
        has_run |= s->run.id && (!sent.id || s->run.id == sent.id);
    }
    return has_run;
}

static tally_status find_runs(sync_merge *m)
{
    const char *folder = record_text(m->record, "folder");

    if (*folder) command_add(&m->runs, "%s", folder);
    EACH_SOURCE(s, m)
    {
        for (size_t i = 0; (folder = fields_at(s->replies, "run_folder", i)); i++)
            if (!run_of_path(&m->runs, folder) && is_mergeable(m, folder))
                command_add(&m->runs, "%s", folder);
    }
    return tally_arena_check(&m->runs.memory, "the run folders");
}

/* A checkpoint comes whole.  The manifest and the model's config make a run of a conflict's folder. */
static tally_status select_of_run(sync_source *s, const char *folder)
{
    json_auto_t *changed = json_object();
    char checkpoint[TALLY_PATH_MOST];

    EACH_ENTRY(e, &s->listed)
    {
        if (is_change(s, e, folder) &&
            merge_find_checkpoint(&s->listed, folder, e->path, checkpoint))
            json_object_set_new_nocheck(changed, checkpoint, json_true());
    }
    EACH_ENTRY(e, &s->listed)
    {
        if (!path_is_within(e->path, folder)) continue;
        const char *name = e->path + strlen(folder);
        const bool is_wanted =
            merge_find_checkpoint(&s->listed, folder, e->path, checkpoint)
                ? json_object_get(changed, checkpoint) != NULL
                : source_has_changed(s, e) ||
                      word_matches(name, "/manifest.json /model/*");

        if (is_wanted && !is_temporary(name)) TALLY_TRY(manifest_put(&s->results, e));
    }
    return TALLY_OK;
}

static tally_status select_results(const sync_merge *m, sync_source *s)
{
    EACH_ENTRY(e, &s->listed)
    {
        if (!run_of_path(&m->runs, e->path) && !entry_is_unchanged(e, &s->base))
            TALLY_TRY(manifest_put(&s->results, e));
    }
    for (size_t i = 0; i < m->runs.count; i++) {
        source_choose_run(m, s, m->runs.words[i]);
        if (s->has_run) TALLY_TRY(select_of_run(s, m->runs.words[i]));
    }
    return TALLY_OK;
}

tally_status merge_select(sync_merge *m)
{
    TALLY_TRY(find_runs(m));
    EACH_SOURCE(s, m)
    {
        if (!s->has_failed) TALLY_TRY(select_results(m, s));
    }
    return TALLY_OK;
}
