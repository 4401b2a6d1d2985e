/* disk.c — the entries of a manifest on a disk. */

#include "cli/sync/files/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

tally_status disk_failure(const char *verb, const char *path)
{
    return TALLY_FAIL(FILE, "cannot %s %s: %s", verb, path, strerror(errno));
}

void disk_close(int *descriptor)
{
    if (*descriptor >= 0) close(*descriptor);
    *descriptor = -1;
}

tally_status disk_inspect(const char *path, sync_entry *e, char target[TALLY_PATH_MOST])
{
    struct stat s;

    *target = '\0';
    *e = (sync_entry){.path = path, .target = target, .type = SYNC_ABSENT};
    if (lstat(path, &s) != 0)
        return errno == ENOENT || errno == ENOTDIR ? TALLY_OK
                                                   : disk_failure("read", path);
    const int64_t metadata[] = {(int64_t)s.st_ino, s.st_size,        s.st_mtim.tv_sec,
                                s.st_mtim.tv_nsec, s.st_ctim.tv_sec, s.st_ctim.tv_nsec};
    const ssize_t n =
        S_ISLNK(s.st_mode) ? readlink(path, target, TALLY_PATH_MOST - 1) : 0;

    if (n < 0) return disk_failure("read", path);
    target[n] = '\0';
    e->type = S_ISREG(s.st_mode)   ? SYNC_FILE
              : S_ISDIR(s.st_mode) ? SYNC_FOLDER
              : n                  ? SYNC_LINK
                                   : SYNC_SPECIAL;
    e->mode = s.st_mode & 0777;
    e->bytes = S_ISREG(s.st_mode) ? (uint64_t)s.st_size : 0;
    e->seconds = (uint64_t)s.st_mtim.tv_sec;
    e->nanoseconds = (uint64_t)s.st_mtim.tv_nsec;
    e->stamp = XXH3_64bits(metadata, sizeof metadata);
    return TALLY_OK;
}

bool disk_has_changed(const sync_entry *e)
{
    char target[TALLY_PATH_MOST];
    sync_entry now;

    return e->stamp && !disk_inspect(e->path, &now, target) && now.stamp != e->stamp;
}

tally_status disk_hash(const char *path, sync_entry *e)
{
    if (e->type != SYNC_FILE) return TALLY_OK;
    SCOPED_DESCRIPTOR file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    XXH3_state_t *state = file < 0 ? NULL : XXH3_createState();
    char block[1 << 16];
    uint64_t left = e->bytes;
    ssize_t n = 0;

    if (!state) return disk_failure("read", path);
    XXH3_128bits_reset(state);
    for (;
         left && (n = read(file, block, left < sizeof block ? left : sizeof block)) > 0;
         left -= (uint64_t)n)
        XXH3_128bits_update(state, block, (size_t)n);
    const XXH128_hash_t hash = XXH3_128bits_digest(state);

    XXH3_freeState(state);
    if (n < 0) return disk_failure("read", path);
    e->bytes -= left;
    snprintf(e->hash, sizeof e->hash, "%016" PRIx64 "%016" PRIx64,
             (uint64_t)hash.high64, (uint64_t)hash.low64);
    return TALLY_OK;
}

bool disk_verify_copy(const char *path, const sync_entry *e)
{
    sync_entry found = *e;
    struct stat info;

    if (lstat(path, &info) != 0 || !S_ISREG(info.st_mode) || info.st_nlink > 1 ||
        disk_hash(path, &found) || !entry_equals(&found, e))
        return false;
    return (uint64_t)info.st_size == e->bytes || truncate(path, (off_t)e->bytes) == 0;
}

static bool duplicate(const char *from, const char *to, bool may_copy)
{
    unlink(to);
    SCOPED_DESCRIPTOR in = open(from, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const int out =
        in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (out < 0) return false;
    ssize_t n = ioctl(out, FICLONE, in) == 0 ? 0 : 1;

    while (may_copy && n > 0)
        n = sendfile(out, in, NULL, 1 << 30);
    if (close(out) == 0 && n == 0) return true;
    unlink(to);
    return false;
}

tally_status disk_copy(const char *from, const char *to)
{
    return duplicate(from, to, true) ? TALLY_OK : disk_failure("write", to);
}

bool disk_clone(const char *from, const char *to)
{
    return duplicate(from, to, false);
}

void disk_set_attributes(const char *path, const sync_entry *e)
{
    struct timespec times[2] = {0};

    times[0].tv_nsec = UTIME_NOW;
    times[1] = (struct timespec){(time_t)e->seconds, (long)e->nanoseconds};
    chmod(path, e->mode | S_IRUSR);
    utimensat(AT_FDCWD, path, times, 0);
}

bool disk_remove(const char *path)
{
    char root[TALLY_PATH_MOST];
    FTS *tree = tally_path(root, "%s", path)
                    ? NULL
                    : fts_open((char *[]){root, NULL},
                               FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);

    for (const FTSENT *entry; tree && (entry = fts_read(tree));)
        if (entry->fts_info == FTS_D)
            chmod(entry->fts_path, S_IRWXU);
        else
            remove(entry->fts_path);
    if (tree) fts_close(tree);
    return access(path, F_OK) != 0;
}

bool disk_has(const char *folder, const char *name)
{
    char path[TALLY_PATH_MOST];

    return !tally_path(path, "%s/%s", folder, name) && access(path, F_OK) == 0;
}

bool disk_has_type(const char *path, mode_t type)
{
    struct stat info;

    return stat(path, &info) == 0 && (info.st_mode & S_IFMT) == type;
}

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

tally_status disk_list(disk_listing *l, const char *folder)
{
    l->count = scandir(folder, &l->at, is_child, alphasort);
    if (l->count >= 0) return TALLY_OK;
    *l = (disk_listing){0};
    return errno == ENOENT ? TALLY_OK : disk_failure("list", folder);
}

void disk_listing_close(disk_listing *l)
{
    for (int i = 0; i < l->count; i++)
        free(l->at[i]);
    free(l->at);
}

tally_status disk_lock(int *descriptor, const char *folder, const char *name,
                       bool waits)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    *descriptor = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (*descriptor < 0) return disk_failure("open", path);
    if (flock(*descriptor, LOCK_EX | (waits ? 0 : LOCK_NB)) == 0 ||
        errno != EWOULDBLOCK)
        return TALLY_OK;
    disk_close(descriptor);
    return TALLY_FAIL(BUSY, "another process is using %s", path);
}

tally_status disk_acquire(tally_lock **lock, const char *folder, const char *name,
                          bool waits)
{
    char path[TALLY_PATH_MOST];
    const tally_lock_request request = {path, waits ? TALLY_LOCK_TIMEOUT : 0, waits,
                                        .is_private = true};

    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    return tally_lock_acquire(lock, &request, &(tally_lock_owner){0});
}
