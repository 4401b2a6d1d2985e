/* file_set.c — collects files and folders of the launching host in a manifest.
 *
 * A link stays a link, and its target is added.  So realpath agrees on all hosts, and what a job
 * writes through a link comes back to the target. */

#include "cli/sync/contents/file_set.h"

#include "data/io/file_name.h"
#include "data/rows/files.h"
#include "run/checkpoint/rewind/location.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MAX_LINKS = 40 };

static void set_number(json_t **map, const char *path, int value)
{
    if (!*map) *map = json_object();
    json_object_set_new_nocheck(*map, path, json_integer(value));
}

tally_status file_set_add_parents(file_set *set, const char *path,
                                  char real[TALLY_PATH_MOST])
{
    char rest[TALLY_PATH_MOST], next[TALLY_PATH_MOST] = "", target[TALLY_PATH_MOST];
    int links = 0;
    sync_entry e;

    if (*path != '/' && !getcwd(next, sizeof next))
        return TALLY_FAIL(FILE, "the working directory no longer exists");
    TALLY_TRY(tally_path(rest, "%s/%s", next, path));
    memcpy(real, "/", 2);
    for (const char *at = rest; *(at += strspn(at, "/"));) {
        const char *name = at;
        const size_t n = strcspn(at, "/");

        at += n;
        if (real[1] && !manifest_find(&set->manifest, real))
            TALLY_TRY(manifest_put(
                &set->manifest,
                &(sync_entry){.path = real, .target = "", .type = SYNC_FOLDER}));
        if (n <= 2 && strspn(name, ".") == n) {
            if (n == 2) path_to_parent(real);
            continue;
        }
        TALLY_TRY(tally_path(next, "%s/%.*s", real[1] ? real : "", (int)n, name));
        if (disk_inspect(next, &e, target) || e.type != SYNC_LINK) {
            TALLY_TRY(tally_path(real, "%s", next));
            if (e.type == SYNC_FILE) break;
            continue;
        }
        if (++links > MAX_LINKS)
            return TALLY_FAIL(FILE, "cannot open %s: too many levels of symbolic links",
                              path);
        TALLY_TRY(manifest_put(&set->manifest, &e));
        TALLY_TRY(tally_path(next, "%s%s", target, at));
        TALLY_TRY(tally_path(rest, "%s", next));
        if (*target == '/') real[1] = '\0';
        at = rest;
    }
    return TALLY_OK;
}

tally_status file_set_add_empty(file_set *set, const char *path)
{
    char inside[TALLY_PATH_MOST], real[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(inside, "%s/.", path));
    return file_set_add_parents(set, inside, real);
}

/* ---- folders ---- */

typedef struct walk {
    file_set *set;
    sync_scope scope;
    command_line folders; /* to be read */
} walk;

static tally_status include(walk *w, const sync_entry *e)
{
    file_set *set = w->set;

    json_object_del(set->excluded, e->path);
    if (e->type == SYNC_FOLDER &&
        json_integer_value(json_object_get(set->scopes, e->path)) < w->scope) {
        set_number(&set->scopes, e->path, (int)w->scope);
        command_add(&w->folders, "%s", e->path);
    }
    if (!set->has_arrow && tally_name_ends_in(e->path, ".parquet .arrow .feather"))
        set->has_arrow = tally_file_is_arrow(e->path);
    return manifest_put(&set->manifest, e);
}

/* Returns false if the entry is copied for another reason. */
static bool note_exclusion(file_set *set, const sync_entry *e, sync_exclusion reason)
{
    if (json_object_get(set->scopes, e->path) ||
        (e->type == SYNC_FILE && manifest_find(&set->manifest, e->path)))
        return false;
    if (reason != EXCLUDED_TOOL) set_number(&set->excluded, e->path, (int)reason);
    return true;
}

/* A program may expect an ignored folder such as logs/, so that is there, but empty. */
static tally_status exclude(file_set *set, const sync_entry *e, sync_exclusion reason)
{
    if (!note_exclusion(set, e, reason) || reason != EXCLUDED_BY_GIT ||
        !disk_has(e->path, "."))
        return TALLY_OK;
    return file_set_add_empty(set, e->path);
}

static tally_status follow_link(walk *w, const char *link)
{
    char real[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    sync_entry e;

    if ((realpath(link, real) && path_is_device(real)) ||
        file_set_add_parents(w->set, link, real) || disk_inspect(real, &e, target) ||
        e.type == SYNC_ABSENT)
        return TALLY_OK;
    if (path_contains_home(real) &&
        (w->scope == SCOPE_ARGUMENT || w->scope == SCOPE_NAMED))
        return TALLY_FAIL(
            OPTION,
            "--sync would copy your home folder through the link %s; leave it out with --sync-exclude",
            link);
    if (path_contains_home(real)) return TALLY_OK;
    const sync_exclusion reason = exclusion_of(&w->set->rules, &e, w->scope);

    return reason ? exclude(w->set, &e, reason) : include(w, &e);
}

static tally_status read_folder(walk *w, const char *folder)
{
    SCOPED_LISTING names = {0};
    char path[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    sync_entry e;

    TALLY_TRY(disk_list(&names, folder));
    if (names.count) TALLY_TRY(exclusion_enter(&w->set->rules, folder, w->scope));
    /* Without the files that git ignores, a checkpoint would arrive damaged. */
    const bool is_checkpoint =
        w->scope == SCOPE_PROJECT &&
        location_is_checkpoint(folder, &(tally_status){TALLY_OK});

    for (int i = 0; i < names.count; i++) {
        TALLY_TRY(tally_path(path, "%s/%s", folder, names.at[i]->d_name));
        TALLY_TRY(disk_inspect(path, &e, target));
        if (e.type == SYNC_ABSENT) continue;
        const sync_exclusion reason =
            exclusion_of(&w->set->rules, &e, is_checkpoint ? SCOPE_VISIBLE : w->scope);

        TALLY_TRY(reason ? exclude(w->set, &e, reason) : include(w, &e));
        if (!reason && e.type == SYNC_LINK) TALLY_TRY(follow_link(w, path));
    }
    return tally_arena_check(&w->folders.memory, "the list of folders");
}

tally_status file_set_add(file_set *set, const char *path, sync_scope scope)
{
    char real[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    walk w = {.set = set, .scope = scope};
    sync_entry e;

    if (access(path, R_OK) != 0) return disk_failure("open", path);
    TALLY_TRY(file_set_add_parents(set, path, real));
    TALLY_TRY(disk_inspect(real, &e, target));
    if (e.type != SYNC_FILE && e.type != SYNC_FOLDER)
        return TALLY_FAIL(
            FILE, "--sync cannot copy %s, which is neither a file nor a folder", path);
    if (path_contains_home(real))
        return TALLY_FAIL(
            OPTION,
            "--sync would copy all of %s, with your home folder; move the job's files to a folder of their own",
            real);
    if (e.type == SYNC_FILE && !tally_name_ends_in(real, ".columns"))
        set->has_arrow |= tally_file_is_arrow(real);
    if (e.type == SYNC_FOLDER && scope == SCOPE_PROJECT)
        TALLY_TRY(exclusion_approach(&set->rules, real));
    tally_status status = include(&w, &e);

    for (size_t i = 0; !status && i < w.folders.count; i++)
        status = read_folder(&w, w.folders.words[i]);
    command_close(&w.folders);
    return status;
}

bool path_holds_working_directory(const char *real)
{
    char here[TALLY_PATH_MOST];

    return realpath(".", here) && path_is_within(here, real);
}

bool path_is_separate_run(const char *real)
{
    return disk_has(real, ".") && location_is_run(real, &(tally_status){TALLY_OK}) &&
           !path_holds_working_directory(real);
}

tally_status file_set_add_optional(file_set *set, const char *real)
{
    char path[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    sync_entry e;
    const bool is_run = path_is_separate_run(real);

    if ((!is_run && manifest_find(&set->manifest, real)) || access(real, R_OK) != 0)
        return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s", real));
    do {
        if (disk_inspect(path, &e, target) ||
            exclusion_of(&set->rules, &e, SCOPE_VISIBLE))
            return TALLY_OK;
    } while (path_to_parent(path) && !json_object_get(set->scopes, path));
    if (is_run) return file_set_add(set, real, SCOPE_ARGUMENT);
    return disk_has(real, ".") ? file_set_add_empty(set, real)
                               : file_set_add(set, real, SCOPE_PROJECT);
}

static bool has_content(const file_set *set, const char *folder,
                        const disk_listing *names)
{
    char path[TALLY_PATH_MOST];

    for (int i = 0; i < names->count; i++)
        if (!tally_path(path, "%s/%s", folder, names->at[i]->d_name) &&
            manifest_find(&set->manifest, path))
            return true;
    return false;
}

/* Puts the entries of a partly copied folder in its place.  pending gets the ignored ones. */
static tally_status narrow(file_set *set, const char *folder, command_line *pending)
{
    SCOPED_LISTING names = {0};
    char path[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    sync_entry e;

    if (!manifest_find(&set->manifest, folder) || disk_list(&names, folder) ||
        !has_content(set, folder, &names))
        return TALLY_OK;
    json_object_del(set->excluded, folder);
    for (int i = 0; i < names.count; i++) {
        TALLY_TRY(tally_path(path, "%s/%s", folder, names.at[i]->d_name));
        TALLY_TRY(disk_inspect(path, &e, target));
        const sync_exclusion reason = exclusion_of(&set->rules, &e, SCOPE_PROJECT);

        if (reason == INCLUDED ||
            (e.type == SYNC_LINK && manifest_find(&set->manifest, path)))
            continue;
        note_exclusion(set, &e, reason);
        if (reason == EXCLUDED_BY_GIT) command_add(pending, "%s", path);
    }
    return tally_arena_check(&pending->memory, "the excluded files");
}

void file_set_list_excluded(const file_set *set, const char *folder,
                            sync_exclusion reason, command_line *paths)
{
    for (void *at = json_object_iter(set->excluded); at;
         at = json_object_iter_next(set->excluded, at))
        if (json_integer_value(json_object_iter_value(at)) == reason &&
            path_is_within(json_object_iter_key(at), folder))
            command_add(paths, "%s", json_object_iter_key(at));
}

tally_status file_set_narrow_exclusions(file_set *set)
{
    SCOPED_COMMAND pending = {0};

    file_set_list_excluded(set, "/", EXCLUDED_BY_GIT, &pending);
    for (size_t i = 0; i < pending.count; i++)
        TALLY_TRY(narrow(set, pending.words[i], &pending));
    return TALLY_OK;
}

void file_set_close(file_set *set)
{
    manifest_close(&set->manifest);
    exclusion_close(&set->rules);
    json_decref(set->scopes);
    json_decref(set->excluded);
}
