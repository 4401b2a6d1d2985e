/* merge.c — a three-way merge of whole files.  For a result, with what is at its path here:
 *
 *     nothing, or the version that was sent    the result takes the path
 *     the same content                         nothing is written
 *     anything else                            the result becomes PATH.conflict-HOST
 *
 * So of several hosts that have changed a file, the first keeps its name.  backup.c keeps the
 * replaced version. */

#include "cli/sync/fetch/merge.h"

#include "cli/sync/contents/exclusion.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAX_FSYNCS = 256, MAX_STEM_BYTES = 180 };

/* Whether the path has what an earlier fetch has brought from this source. */
static bool has_earlier_result(const sync_source *s, const char *path)
{
    const sync_entry *e = manifest_find(&s->journal->written, path);

    return e && e->stamp == s->disk && e->type != SYNC_FOLDER &&
           merge_is_present(e, path);
}

tally_status merge_name_conflict(const sync_source *s, const sync_entry *e,
                                 const char *inside, char path[TALLY_PATH_MOST])
{
    const int max_length = (int)(word_basename(path) - path) + MAX_STEM_BYTES;
    char other[TALLY_PATH_MOST], probe[TALLY_PATH_MOST], number[16] = "";
    bool exists;

    for (int i = 2;; i++) {
        TALLY_TRY(tally_path(other, "%.*s.conflict-%.48s%s", max_length, path,
                             word_basename(host_without_user(s->host)), number));
        TALLY_TRY(tally_path(probe, "%s%s", other, inside));
        if (e->type != SYNC_FOLDER && has_earlier_result(s, other))
            return tally_path(path, "%s", other);
        TALLY_TRY(merge_look(other, &exists));
        if (!exists || merge_is_present(e, probe)) break;
        snprintf(number, sizeof number, "-%d", i);
    }
    sync_say("WARNING: conflict: %s stays as it is; the version of host %s is %s", path,
             s->host, other);
    return tally_path(path, "%s", other);
}

/* ---- writing ---- */

/* The first result that needs a content gets the staged file itself, and the others a copy. */
static tally_status prepare_file(sync_merge *m, const sync_entry *e,
                                 const char *temporary)
{
    struct stat info;
    char object[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(object, "%s/%s", m->staging, e->hash));
    if (stat(object, &info) != 0 || info.st_nlink > 1 || link(object, temporary) != 0)
        TALLY_TRY(disk_copy(object, temporary));
    disk_set_attributes(temporary, e);
    if (m->written > MAX_FSYNCS) return TALLY_OK;
    SCOPED_DESCRIPTOR file = open(temporary, O_RDONLY | O_CLOEXEC);

    return file >= 0 && fsync(file) == 0 ? TALLY_OK : disk_failure("write", temporary);
}

/* A run folder keeps its own earlier states, as checkpoints. */
static bool release_path(sync_merge *m, const sync_source *s, const sync_entry *e,
                         const char *path)
{
    const sync_entry *base = manifest_find(&s->base, e->path);

    if ((!base || base->type == SYNC_FOLDER || !merge_is_present(base, path)) &&
        !has_earlier_result(s, path))
        return false;
    if (merge_is_run_file(m, e->path) || !backup_keep(m, path, false)) return true;
    sync_say("WARNING: cannot keep a backup of %s: %s", path, tally_error_sentence());
    return false;
}

/* The path is examined last, since an editor may write to it during a long copy. */
static tally_status write_entry(sync_merge *m, const sync_source *s,
                                const sync_entry *e, bool may_replace,
                                const char *temporary, char *path)
{
    bool exists;

    if (e->type == SYNC_FILE)
        TALLY_TRY(prepare_file(m, e, temporary));
    else if (symlink(e->target, temporary) != 0)
        return disk_failure("write", path);
    TALLY_TRY(merge_look(path, &exists));
    if (!may_replace && exists && !release_path(m, s, e, path))
        TALLY_TRY(merge_name_conflict(s, e, "", path));
    return rename(temporary, path) == 0 ? TALLY_OK : disk_failure("write", path);
}

/* A folder of the job must not lead through a link that the job has replaced by it. */
static tally_status write_folder(sync_merge *m, const sync_source *s,
                                 const sync_entry *e, char *path)
{
    bool exists;

    if (release_path(m, s, e, path)) unlink(path);
    TALLY_TRY(merge_look(path, &exists));
    if (exists && !merge_is_present(e, path))
        TALLY_TRY(merge_name_conflict(s, e, "", path));
    return mkdir(path, e->mode | S_IRWXU) == 0 || errno == EEXIST
               ? TALLY_OK
               : disk_failure("create", path);
}

/* Here a file may have taken the place of one of the folders. */
static tally_status make_parent(const sync_source *s, char *path,
                                char parent[TALLY_PATH_MOST])
{
    char rest[TALLY_PATH_MOST];
    bool exists = false;

    TALLY_TRY(tally_path(parent, "%s", path));
    while (!exists && path_to_parent(parent))
        TALLY_TRY(merge_look(parent, &exists));
    if (!disk_has(parent, ".")) {
        TALLY_TRY(tally_path(rest, "%s", path + strlen(parent)));
        TALLY_TRY(
            merge_name_conflict(s, &(sync_entry){.type = SYNC_FOLDER}, "", parent));
        TALLY_TRY(tally_path(path, "%s%s", parent, rest));
    }
    TALLY_TRY(tally_path(parent, "%s", path));
    path_to_parent(parent);
    return tally_file_exists(parent) ? TALLY_OK : tally_directory_make(parent);
}

tally_status merge_entry(sync_merge *m, const sync_source *s, const sync_entry *e,
                         bool may_replace, char path[TALLY_PATH_MOST])
{
    const sync_entry *base = manifest_find(&s->base, e->path);
    char parent[TALLY_PATH_MOST], temporary[TALLY_PATH_MOST];

    TALLY_TRY(make_parent(s, path, parent));
    if (e->type == SYNC_FOLDER) return write_folder(m, s, e, path);
    if (merge_is_present(e, path)) {
        if (e->type == SYNC_FILE && base && base->mode != e->mode) chmod(path, e->mode);
        return TALLY_OK;
    }
    TALLY_TRY(
        tally_path(temporary, "%s/" SYNC_TEMPORARY "%s.file", parent, m->record->id));
    unlink(temporary);
    m->written++;
    const tally_status status = write_entry(m, s, e, may_replace, temporary, path);

    if (status) unlink(temporary);
    return status || m->written > MAX_FSYNCS ? status : tally_directory_sync(parent);
}

tally_status merge_record(sync_merge *m, const sync_source *s, const sync_entry *e,
                          const char *path)
{
    return journal_add(&m->journal, e, manifest_find(&s->base, e->path), s->disk, path);
}

void merge_files(sync_merge *m, sync_source *s)
{
    char path[TALLY_PATH_MOST];

    EACH_ENTRY(e, &s->results)
    {
        if (run_of_path(&m->runs, e->path)) continue;
        snprintf(path, sizeof path, "%s", e->path);
        const tally_status status = merge_entry(m, s, e, false, path);

        source_check(s, status ? status : merge_record(m, s, e, path));
    }
}

void merge_flush(const sync_merge *m)
{
    if (m->written > MAX_FSYNCS) sync();
}
