/* scan.c — lists what a job's folder holds.  A file is read only if its stamp is unknown. */

#include "cli/sync/host/scan.h"

#include "cli/sync/files/run_state.h"

#include <string.h>
#include <sys/stat.h>

/* Other jobs change the stamp of a read-only file by linking to it. */
static bool take_hash(sync_entry *e, const sync_manifest *known)
{
    const sync_entry *k = manifest_find(known, e->path);

    if (!k || k->type != SYNC_FILE) return false;
    if (k->stamp != e->stamp &&
        !(k->is_read_only && k->bytes == e->bytes && k->seconds == e->seconds &&
          k->nanoseconds == e->nanoseconds))
        return false;
    memcpy(e->hash, k->hash, sizeof e->hash);
    return true;
}

static tally_status scan_entry(job_folder *f, const char *path)
{
    char target[TALLY_PATH_MOST];
    const size_t n = strlen(f->root);
    sync_entry e;

    TALLY_TRY(disk_inspect(path, &e, target));
    if (e.type == SYNC_ABSENT || e.type == SYNC_SPECIAL ||
        run_file_is_private(path + n, f->run) ||
        strcmp(word_basename(path), "__pycache__") == 0)
        return TALLY_OK;
    const unsigned needed = e.type == SYNC_FOLDER ? S_IRUSR | S_IXUSR : S_IRUSR;

    if ((e.mode & needed) != needed) chmod(path, e.mode |= needed);
    e.path = path + n;
    if (path_is_within(target, f->root)) e.target = target[n] ? target + n : "/";
    if (e.type == SYNC_FILE && !take_hash(&e, &f->base) && !take_hash(&e, &f->listed) &&
        !take_hash(&e, &f->own) && !f->defers_hashes)
        TALLY_TRY(disk_hash(path, &e));
    return manifest_put(&f->current, &e);
}

static tally_status scan_folder(job_folder *f, const char *folder)
{
    SCOPED_LISTING names = {0};
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s%s", f->root, folder));
    TALLY_TRY(disk_list(&names, path));
    for (int i = 0; i < names.count; i++) {
        TALLY_TRY(tally_path(path, "%s%s/%s", f->root, folder, names.at[i]->d_name));
        TALLY_TRY(scan_entry(f, path));
    }
    return TALLY_OK;
}

static tally_status drop_own(job_folder *f)
{
    SCOPED_MANIFEST all = f->current;

    f->current = (sync_manifest){0};
    EACH_ENTRY(e, &all)
    {
        const sync_entry *own = manifest_find(&f->own, e->path);

        if (!own || own->stamp != e->stamp || manifest_find(&f->base, e->path))
            TALLY_TRY(manifest_put(&f->current, e));
    }
    return TALLY_OK;
}

tally_status job_folder_scan(job_folder *f)
{
    TALLY_TRY(manifest_read(&f->base, f->base_path));
    if (manifest_read(&f->listed, f->listed_path)) manifest_close(&f->listed);
    if (tally_file_exists(f->own_path)) TALLY_TRY(manifest_read(&f->own, f->own_path));
    TALLY_TRY(scan_folder(f, ""));
    for (size_t i = 0; i < f->current.count; i++)
        if (f->current.at[i].type == SYNC_FOLDER)
            TALLY_TRY(scan_folder(f, f->current.at[i].path));
    return f->own.count ? drop_own(f) : TALLY_OK;
}

static bool has_changes(const job_folder *f, const char *folder)
{
    EACH_ENTRY(e, &f->current)
    {
        if (e->type != SYNC_FOLDER && path_is_within(e->path, folder) &&
            !entry_equals(e, manifest_find(&f->base, e->path)))
            return true;
    }
    return false;
}

/* A run in another, such as abandoned-1, is a part of that one. */
tally_status job_folder_find_runs(const job_folder *f, command_line *runs)
{
    if (*f->run) command_add(runs, "%s", f->run);
    EACH_ENTRY(e, &f->current)
    {
        if (!*f->run && run_is_at(&f->current, e, f->root) &&
            !run_of_path(runs, e->path) && has_changes(f, e->path))
            command_add(runs, "%s", e->path);
    }
    return tally_arena_check(&runs->memory, "the run folders");
}

tally_status job_folder_note_own(job_folder *f, const char *place)
{
    TALLY_TRY(job_folder_scan(f));
    EACH_ENTRY(e, &f->current)
    {
        if (path_is_within(e->path, place) && !path_is_within(e->path, f->run) &&
            !manifest_find(&f->base, e->path))
            TALLY_TRY(manifest_put(&f->own, e));
    }
    return manifest_write(&f->own, f->own_path);
}
