/* named.c — what the command names arrives whole, or the launch is refused.
 *
 * A folder brings the files that git ignores, unless they may be private.  That is so if
 *
 *     the argument may be no path at all
 *     the folder has other files too, and the ignored ones are not in a format of data
 *     the folder holds the working directory; it is then refused only as the path of data
 *
 * A run folder is always whole.  Credentials stay here.  If one might be a part of the data, the launch is refused too. */

#include "cli/sync/contents/contents.h"
#include "data/messages/advice.h"
#include "model/pretrained/hub/hub.h"

#include <string.h>

static const char data_formats[] =
    "\\.(csv|tsv|jsonl|ndjson|parquet|arrow|feather|orc|avro|xlsx?|libsvm|svm|tfrecords?|rec|mdb|"
    "np[yz]|h5|hdf5|nc|mat|dat|bin|idx|pkl|pickle|pth?|ckpt|safetensors|onnx|gguf|"
    "jpe?g|png|bmp|gif|webp|tiff?|p[gp]m|dcm|nii|wav|flac|mp[34]|ogg|avi|mkv|webm|"
    "tar|tgz|zip|gz|bz2|xz|zst|lz4|log|out|err)$|-ubyte$|tfevents";

/* They do not make a folder one of code. */
static const char notes[] = ".* README* LICENSE* *.dvc";

static bool is_data(const char *path)
{
    return text_matches(word_basename(path), data_formats);
}

/* With the refs of a Hub model, the other hosts find it by its name without a network. */
static tally_status add_hub_refs(file_set *files, const char *path)
{
    char refs[TALLY_PATH_MOST];

    if (!tally_hub_model_of(path, &(tally_hub_model){0})) return TALLY_OK;
    TALLY_TRY(tally_path(refs, "%s/../../refs", path));
    return tally_file_exists(refs) ? file_set_add(files, refs, SCOPE_NAMED) : TALLY_OK;
}

static sync_meaning recorded_meaning(const sync_inputs *in, const char *real)
{
    return (sync_meaning)json_integer_value(json_object_get(in->named, real));
}

tally_status sync_named_add(sync_inputs *in, const char *path, sync_meaning meaning)
{
    char real[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    sync_entry e;

    TALLY_TRY(file_set_add_parents(&in->files, path, real));
    TALLY_TRY(disk_inspect(real, &e, target));
    const sync_exclusion reason = exclusion_of(&in->files.rules, &e, SCOPE_NAMED);

    /* The hosts may have their own copy. */
    if (!in->is_tally && reason == EXCLUDED_BY_USER) return TALLY_OK;
    if (!in->is_tally && path_is_separate_run(real))
        return file_set_add(&in->files, path, SCOPE_ARGUMENT);
    if (meaning == MEANING_UNKNOWN && reason == EXCLUDED_TOOL) return TALLY_OK;
    if (in->is_tally && meaning == MEANING_UNKNOWN && reason != EXCLUDED_CREDENTIAL)
        meaning = MEANING_PATH;
    if (!in->named) in->named = json_object();
    if ((e.type == SYNC_FOLDER || meaning == MEANING_UNKNOWN) &&
        meaning > recorded_meaning(in, real))
        json_object_set_new_nocheck(in->named, real, json_integer(meaning));
    if (meaning == MEANING_UNKNOWN && e.type == SYNC_FILE) return TALLY_OK;
    /* Tally reads a folder as data, a model or a run, but the project has more than those. */
    const bool is_whole = in->is_tally && !path_holds_working_directory(real);

    TALLY_TRY(file_set_add(&in->files, path, is_whole ? SCOPE_NAMED : SCOPE_PROJECT));
    return add_hub_refs(&in->files, path);
}

/* ---- the refusals ---- */

static tally_status refuse(const char *folder, const char *path, const char *reason)
{
    return TALLY_FAIL(
        OPTION,
        "--sync would copy only a part of %s, which the command names: %s %s; add --sync-include or --sync-exclude for it",
        folder, path, reason);
}

static tally_status refuse_guess(const char *real)
{
    return TALLY_FAIL(
        OPTION,
        "--sync cannot tell whether an argument means %s, which may be private: if so, name it with a slash; if not, add --sync-exclude %s",
        real, TALLY_QUOTED(real));
}

static const char *extension_of(const char *path)
{
    const char *name = word_basename(path);

    return *name == '.' ? NULL : strrchr(name, '.');
}

/* Whether a copied file of the folder has the same extension. */
static bool resembles_data(const file_set *files, const char *folder, const char *path)
{
    const char *wanted = extension_of(path);

    EACH_ENTRY(e, &files->manifest)
    {
        const char *extension = extension_of(e->path);

        if (wanted && extension && strcmp(wanted, extension) == 0 &&
            path_is_within(e->path, folder))
            return true;
    }
    return false;
}

static tally_status check_excluded(const file_set *files, const char *folder)
{
    SCOPED_COMMAND unreadable = {0};
    SCOPED_COMMAND credentials = {0};

    file_set_list_excluded(files, folder, EXCLUDED_UNREADABLE, &unreadable);
    for (size_t i = 0; i < unreadable.count; i++)
        if (!word_matches(unreadable.words[i], "*/lost+found"))
            return refuse(folder, unreadable.words[i],
                          "cannot be read as a file or folder");
    file_set_list_excluded(files, folder, EXCLUDED_CREDENTIAL, &credentials);
    for (size_t i = 0; i < credentials.count; i++)
        if (resembles_data(files, folder, credentials.words[i]))
            return refuse(folder, credentials.words[i], "may be data or a credential");
    return TALLY_OK;
}

static tally_status check_project(file_set *files, const char *folder)
{
    SCOPED_COMMAND ignored = {0};

    TALLY_TRY(file_set_narrow_exclusions(files));
    file_set_list_excluded(files, folder, EXCLUDED_BY_GIT, &ignored);
    for (size_t i = 0; i < ignored.count; i++)
        if (is_data(ignored.words[i]) || disk_has(ignored.words[i], "."))
            return refuse(folder, ignored.words[i],
                          "is ignored by git, and may be private");
    return TALLY_OK;
}

/* ---- the rest of a folder ---- */

static bool is_ignored(const file_set *files, const sync_entry *e)
{
    return exclusion_of(&files->rules, e, SCOPE_PROJECT) == EXCLUDED_BY_GIT;
}

static bool has_project_files(const file_set *files, const char *folder)
{
    EACH_ENTRY(e, &files->manifest)
    {
        if (e->type != SYNC_FOLDER && path_is_within(e->path, folder) &&
            !word_matches(word_basename(e->path), notes) &&
            exclusion_of(&files->rules, e, SCOPE_PROJECT) == INCLUDED)
            return true;
    }
    return false;
}

static tally_status complete_folder(file_set *files, const char *folder,
                                    sync_meaning meaning)
{
    const sync_manifest *m = &files->manifest;
    const bool is_mixed = has_project_files(files, folder);
    const size_t first_added = m->count;

    TALLY_TRY(file_set_add(files, folder, SCOPE_ARGUMENT));
    for (const sync_entry *e = m->at + first_added; e < m->at + m->count; e++) {
        if (e->type == SYNC_FOLDER) continue;
        if (meaning == MEANING_UNKNOWN && is_ignored(files, e))
            return refuse_guess(folder);
        if (is_mixed && !is_data(e->path) && is_ignored(files, e))
            return refuse(folder, e->path, "is ignored by git, and may be private");
    }
    return check_excluded(files, folder);
}

/* A private file needs an argument that is certainly a path. */
static tally_status add_guessed_file(file_set *files, const char *real)
{
    char target[TALLY_PATH_MOST];
    sync_entry e;

    TALLY_TRY(disk_inspect(real, &e, target));
    if (manifest_find(&files->manifest, real)) return TALLY_OK;
    TALLY_TRY(exclusion_approach(&files->rules, real));
    if (exclusion_of(&files->rules, &e, SCOPE_PROJECT) != INCLUDED)
        return refuse_guess(real);
    return file_set_add(files, real, SCOPE_PROJECT);
}

static tally_status complete(sync_inputs *in, const char *real, sync_meaning meaning)
{
    if (!disk_has(real, "."))
        return meaning == MEANING_UNKNOWN ? add_guessed_file(&in->files, real)
                                          : TALLY_OK;
    if (path_holds_working_directory(real))
        return meaning == MEANING_DATA ? check_project(&in->files, real) : TALLY_OK;
    return in->is_tally ? check_excluded(&in->files, real)
                        : complete_folder(&in->files, real, meaning);
}

/* A certain path may settle an uncertain one, so those come last. */
tally_status sync_named_complete(sync_inputs *in)
{
    for (int meaning = MEANING_DATA; meaning > MEANING_WORD; meaning--)
        for (void *at = json_object_iter(in->named); at;
             at = json_object_iter_next(in->named, at))
            if (json_integer_value(json_object_iter_value(at)) == meaning)
                TALLY_TRY(
                    complete(in, json_object_iter_key(at), (sync_meaning)meaning));
    return TALLY_OK;
}
