/* store.c — the inputs that a host keeps between jobs, as store/HASH.
 *
 * A job never shares an inode to which it might write.  It gets a file by the first that applies:
 *
 *     hard link    if Tally is the program, and only reads the file
 *     reflink      where the file system has them
 *     rename       of a large file that no other job has.  Until it is checked in, store/HASH is a
 *                  symbolic link to it, and a copy from there is verified
 *     copy
 *
 * A file that has been verified gets a modification time that follows from its hash. */

#include "cli/sync/host/store.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

enum { MIN_RENAMED_BYTES = 64 << 10, DAY = 24 * 3600, KEPT_SECONDS = 14 * DAY };

/* A manifest of the latest version of each path, with the time of its last use. */
static const char index_path[] = "store.index";

static sync_entry verified_attributes(const char *hash)
{
    const uint64_t bits = XXH3_64bits(hash, strlen(hash)), billion = 1000000000;

    return (sync_entry){.mode = S_IRUSR,
                        .seconds = billion + (bits >> 36),
                        .nanoseconds = bits % billion};
}

static bool is_verified(const char *hash, const struct stat *info)
{
    return (uint64_t)info->st_mtime == verified_attributes(hash).seconds;
}

static void mark_verified(const char *object, const char *hash)
{
    const sync_entry attributes = verified_attributes(hash);

    disk_set_attributes(object, &attributes);
}

static tally_status link_basis(const char *old, const char *basis, const char *new)
{
    char from[TALLY_PATH_MOST], to[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(from, "store/%s", old));
    TALLY_TRY(tally_path(to, "%s/%s", basis, new));
    (void)!link(from, to);
    return TALLY_OK;
}

tally_status store_register(const sync_manifest *m, const char *run, const char *basis)
{
    SCOPED_MANIFEST old = {0};
    SCOPED_MANIFEST index = {0};
    const uint64_t now = (uint64_t)time(NULL);

    if (manifest_read(&old, index_path)) tally_error_clear();
    EACH_ENTRY(e, &old)
    {
        if (e->seconds + KEPT_SECONDS > now) TALLY_TRY(manifest_put(&index, e));
    }
    EACH_ENTRY(e, m)
    {
        const sync_entry *earlier = manifest_find(&old, e->path);
        sync_entry used = *e;

        if (e->type != SYNC_FILE || entry_is_placeholder(e) ||
            path_is_within(e->path, run))
            continue;
        if (earlier && !entry_equals(earlier, e))
            TALLY_TRY(link_basis(earlier->hash, basis, e->hash));
        used.seconds = now;
        TALLY_TRY(manifest_put(&index, &used));
    }
    return manifest_write(&index, index_path);
}

/* Makes the object a verified file, or removes it. */
static bool validate(const sync_entry *e, const char *object, const char *temporary,
                     struct stat *info)
{
    if (lstat(object, info) != 0) return false;
    if (S_ISREG(info->st_mode) && is_verified(e->hash, info) &&
        (uint64_t)info->st_size == e->bytes)
        return true;
    if (S_ISLNK(info->st_mode) && !disk_copy(object, temporary))
        rename(temporary, object);
    if (!disk_verify_copy(object, e)) {
        unlink(object);
        return false;
    }
    mark_verified(object, e->hash);
    return true;
}

tally_status store_check_out(const sync_entry *e, const char *path,
                             const char *temporary, bool *found)
{
    char object[TALLY_PATH_MOST];
    struct stat info;

    TALLY_TRY(tally_path(object, "store/%s", e->hash));
    *found = validate(e, object, temporary, &info);
    if (!*found || (e->is_read_only && link(object, path) == 0)) return TALLY_OK;
    if (e->bytes < MIN_RENAMED_BYTES || info.st_nlink > 1) {
        TALLY_TRY(disk_copy(object, temporary));
    } else if (!disk_clone(object, temporary)) {
        if (rename(object, temporary) != 0) return disk_failure("move", object);
        (void)!symlink(path, object);
    }
    disk_set_attributes(temporary, e);
    return rename(temporary, path) == 0 ? TALLY_OK : disk_failure("write", path);
}

void store_check_in(const sync_entry *e, const char *path)
{
    char object[TALLY_PATH_MOST];
    struct stat stored, own;

    if (entry_is_placeholder(e) || tally_path(object, "store/%s", e->hash) ||
        (lstat(object, &stored) == 0 && S_ISREG(stored.st_mode)))
        return;
    if (lstat(path, &own) == 0 && own.st_nlink == 1 && rename(path, object) == 0)
        mark_verified(object, e->hash);
}

tally_status store_collect_garbage(void)
{
    SCOPED_MANIFEST index = {0};
    SCOPED_LISTING objects = {0};
    json_auto_t *used = json_object();
    char path[TALLY_PATH_MOST];
    struct stat info;

    if (manifest_read(&index, index_path)) tally_error_clear();
    EACH_ENTRY(e, &index) json_object_set_new(used, e->hash, json_true());
    TALLY_TRY(disk_list(&objects, "store"));
    for (int i = 0; i < objects.count; i++) {
        const char *name = objects.at[i]->d_name;

        TALLY_TRY(tally_path(path, "store/%s", name));
        if (json_object_get(used, name) || lstat(path, &info) != 0) continue;
        /* Any other may be arriving for another job. */
        if (S_ISLNK(info.st_mode) || is_verified(name, &info) ||
            info.st_ctime + DAY < time(NULL))
            unlink(path);
    }
    return TALLY_OK;
}
