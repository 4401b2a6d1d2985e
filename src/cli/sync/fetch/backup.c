/* backup.c — keeps the files that a fetch replaces or removes, as BACKUPS/JOB/PATH.
 *
 * BACKUPS is in the cache, or in the working directory if that is on another file system, so that a
 * backup is normally a hard link.  A job's backups stay for KEPT_DAYS.  Those of all but the latest
 * MIN_KEPT_JOBS go sooner if the total exceeds max_bytes. */

#include "cli/sync/contents/exclusion.h"
#include "cli/sync/fetch/merge.h"

#include <fcntl.h>
#include <fts.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { KEPT_DAYS = 14, MIN_KEPT_JOBS = 3, DAY = 24 * 3600 };

static const uint64_t max_bytes = UINT64_C(10) << 30;

static tally_status find_backups(const sync_record *r, char folder[TALLY_PATH_MOST])
{
    const char *directory = record_text(r, "directory");
    struct stat cache, work;

    TALLY_TRY(sync_local_folder("replaced", folder));
    if (stat(folder, &cache) != 0 || stat(directory, &work) != 0 ||
        cache.st_dev == work.st_dev || access(directory, W_OK) != 0)
        return TALLY_OK;
    return tally_path(folder, "%s/" SYNC_BACKUPS, directory);
}

static tally_status open_backups(sync_merge *m)
{
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST];

    TALLY_TRY(find_backups(m->record, folder));
    TALLY_TRY(tally_directory_make(folder));
    chmod(folder, S_IRWXU);
    TALLY_TRY(tally_path(path, "%s/.gitignore", folder));
    if (!tally_file_exists(path)) TALLY_TRY(tally_file_replace(path, "*\n", 2));
    return tally_path(m->backups, "%s/%s", folder, m->record->id);
}

static tally_status duplicate(const char *path, const char *kept)
{
    char other[TALLY_PATH_MOST];
    sync_entry e;

    TALLY_TRY(tally_path(other, "%s", kept));
    path_to_parent(other);
    if (!tally_file_exists(other)) TALLY_TRY(tally_directory_make(other));
    TALLY_TRY(disk_inspect(path, &e, other));
    unlink(kept);
    if (e.type == SYNC_LINK) {
        if (symlink(e.target, kept) != 0) return disk_failure("write", kept);
    } else if (link(path, kept) != 0) {
        TALLY_TRY(disk_copy(path, kept));
        disk_set_attributes(kept, &e);
    }
    return TALLY_OK;
}

/* A job that rotates its checkpoints must not fill the disk.  Of its own versions, previous/ has the
 * last replaced one, and deleted/ those removed since the last periodic fetch with deletions began. */
tally_status backup_keep(sync_merge *m, const char *path, bool is_deleted)
{
    const bool is_own =
        merge_is_present(manifest_find(&m->journal.written, path), path);
    char kept[TALLY_PATH_MOST];
    bool exists;

    if (!*m->backups) TALLY_TRY(open_backups(m));
    TALLY_TRY(tally_path(kept, "%s%s", m->backups, path));
    TALLY_TRY(merge_look(kept, &exists));
    if (is_own || exists)
        TALLY_TRY(tally_path(kept, "%s/previous%s", m->backups, path));
    if (is_own && is_deleted) {
        unlink(kept);
        TALLY_TRY(tally_path(kept, "%s/deleted", m->backups));
        if (!m->has_deleted && m->ending->moment == FETCH_WHILE_RUNNING)
            disk_remove(kept);
        m->has_deleted = true;
        TALLY_TRY(tally_path(kept, "%s/deleted%s", m->backups, path));
    }
    TALLY_TRY(duplicate(path, kept));
    if (!is_own || m->ending->has_failed) merge_note(m, &m->replaced, path);
    return TALLY_OK;
}

static uint64_t measure(char *folder)
{
    FTS *tree = fts_open((char *[]){folder, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    uint64_t bytes = 0;

    for (const FTSENT *entry; tree && (entry = fts_read(tree));)
        if (entry->fts_info == FTS_F) bytes += (uint64_t)entry->fts_statp->st_size;
    if (tree) fts_close(tree);
    return bytes;
}

/* The names of jobs sort by the time of their start.  Folders of other names are the user's. */
static tally_status prune(const sync_record *r)
{
    SCOPED_LISTING jobs = {0};
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST];
    uint64_t bytes = 0;
    struct stat info;

    TALLY_TRY(find_backups(r, folder));
    TALLY_TRY(disk_list(&jobs, folder));
    for (int i = jobs.count, newer = 0; i-- > 0;) {
        TALLY_TRY(tally_path(path, "%s/%s", folder, jobs.at[i]->d_name));
        if (!word_matches(jobs.at[i]->d_name, "???????[0-9]-?????[0-9]-????????") ||
            lstat(path, &info) != 0 || !S_ISDIR(info.st_mode))
            continue;
        bytes += measure(path);
        const bool is_excess = newer++ >= MIN_KEPT_JOBS && bytes > max_bytes;

        if (strcmp(jobs.at[i]->d_name, r->id) != 0 &&
            (is_excess || (time(NULL) - info.st_mtime) / DAY >= KEPT_DAYS))
            disk_remove(path);
    }
    return TALLY_OK;
}

void backup_finish(const sync_merge *m)
{
    if (m->ending->moment == FETCH_AT_END && prune(m->record)) tally_error_clear();
    if (*m->backups) utimensat(AT_FDCWD, m->backups, NULL, 0);
    if (!m->replaced.count) return;
    sync_say("%s replaced or deleted %s; the earlier version%s in %s for up to %d days",
             m->ending->has_failed ? "WARNING: the job has failed, and has"
                                   : "the job has",
             m->replaced.text, m->replaced.count > 1 ? "s stay" : " stays", m->backups,
             KEPT_DAYS);
}
