/* cache.c — the cache folder: its place, its size limit and its files.
 *
 *     FOLDER/KEY.blocks: data | record | trailer
 *
 * The folder belongs to the user, because the data folder may be read-only or someone else's.
 * A file is renamed into place when it is complete, so processes and hosts share the folder
 * without locks, and a killed one leaves no partial file.  Any file may be removed at any time,
 * even one that is mapped: see mappings.c. */

#include "data/blocks/cache.h"

#include "base/digits.h"
#include "base/status.h"
#include "base/system/space.h"
#include "base/text.h"
#include "data/compare.h"
#include "data/io/private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

#define SUFFIX ".blocks"
#define ADVICE "TALLY_CACHE=DIR stores prepared data elsewhere"

enum {
    KEY_DIGITS = 16,
    HOUR = 3600,
    EXPIRY = 60 * 24 * HOUR,
    MIN_BYTES = 32000000,
    DISK_MARGIN = 1 << 30
};

typedef struct trailer {
    char magic[16];
    uint64_t data_bytes, record_bytes;
    uint64_t checksum; /* of the record, seeded with the key */
} trailer;

static const char magic[16] = "tally blocks 1";

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static tally_cache *in_use;

/* ---- settings and place ---- */

static tally_status read_size(const char *name, uint64_t *bytes)
{
    const char *text = getenv(name);

    if (!text || !*text || tally_text_count(text, bytes)) return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s is '%s', expected bytes, such as 500M or 20G", name,
                      text);
}

tally_status tally_cache_open(tally_cache *c, const char *folder)
{
    tally_cache_enable_eviction();
    if (!folder) folder = getenv("TALLY_CACHE");
    *c = (tally_cache){
        .limit = UINT64_MAX, .min_bytes = MIN_BYTES, .is_default = !folder || !*folder};
    TALLY_TRY(read_size("TALLY_CACHE_LIMIT", &c->limit));
    TALLY_TRY(read_size("TALLY_CACHE_MIN", &c->min_bytes));
    return tally_path(c->folder, "%s", folder ? folder : "");
}

/* Whether only this user can write the folder.  In a shared temporary folder, another user
 * might have created it. */
static bool is_private(const char *folder)
{
    struct stat info;

    if (!tally_private_is_forbidden()) mkdir(folder, S_IRWXU);
    return lstat(folder, &info) == 0 && S_ISDIR(info.st_mode) &&
           info.st_uid == geteuid() && (info.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

static bool try_folder(tally_cache *c, const char *variable, const char *name)
{
    const char *root = getenv(variable);
    const bool usable =
        root && *root == '/' && !tally_path(c->folder, "%s/%s", root, name) &&
        (tally_private_is_forbidden() || !tally_private_folder_make(c->folder)) &&
        access(c->folder, W_OK | X_OK) == 0;

    tally_error_clear();
    return usable;
}

tally_status tally_cache_locate(tally_cache *c)
{
    const char *temporary = getenv("TMPDIR");

    if (!c->is_default)
        return tally_private_is_forbidden() ? TALLY_OK
                                            : tally_private_folder_make(c->folder);
    if (try_folder(c, "XDG_CACHE_HOME", "tally/blocks") ||
        try_folder(c, "HOME", ".cache/tally/blocks"))
        return TALLY_OK;
    TALLY_TRY(tally_path(c->folder, "%s/tally-%ld", temporary ? temporary : "/tmp",
                         (long)geteuid()));
    if (!is_private(c->folder))
        c->folder[0] = '\0'; /* an error once a file is written */
    return TALLY_OK;
}

/* Users who share a folder cannot read each other's files, so their names differ. */
static uint64_t name_of(uint64_t key)
{
    return key ^ geteuid();
}

static bool path_of(const tally_cache *c, uint64_t key, char path[TALLY_PATH_MOST])
{
    return c->folder[0] && snprintf(path, TALLY_PATH_MOST, "%s/%016" PRIx64 SUFFIX,
                                    c->folder, name_of(key)) < TALLY_PATH_MOST;
}

/* ---- eviction ---- */

typedef struct entry {
    uint64_t used; /* nanoseconds; first, as the sort key */
    uint64_t key, bytes;
} entry;

tally_status tally_cache_keep(tally_cache *c, const uint64_t *keys, size_t count)
{
    c->kept = calloc(count + 1, sizeof *keys);
    if (!c->kept) return TALLY_FAIL(MEMORY, "no memory for %zu file names", count);
    memcpy(c->kept, keys, count * sizeof *keys);
    qsort(c->kept, count, sizeof *keys, tally_compare_uint64);
    c->kept_count = count;
    pthread_mutex_lock(&lock);
    c->next = in_use;
    in_use = c;
    pthread_mutex_unlock(&lock);
    return TALLY_OK;
}

void tally_cache_close(tally_cache *c)
{
    tally_cache **link = &in_use;

    pthread_mutex_lock(&lock);
    while (*link && *link != c)
        link = &(*link)->next;
    if (*link) *link = c->next;
    pthread_mutex_unlock(&lock);
    free(c->kept);
}

static bool is_kept(uint64_t key)
{
    bool found = false;

    pthread_mutex_lock(&lock);
    for (const tally_cache *c = in_use; c && !found; c = c->next)
        found = bsearch(&key, c->kept, c->kept_count, sizeof key,
                        tally_compare_uint64) != NULL;
    pthread_mutex_unlock(&lock);
    return found;
}

/* Removes expired files, lists those that may be evicted, oldest first, and returns the bytes of
 * all.  purged: NULL, or it removes all that are not kept, and counts them. */
static double scan(const tally_cache *c, tally_strbuf *entries, size_t *purged)
{
    DIR *folder = opendir(c->folder);
    double total = 0;
    struct stat info;

    if (!folder) return 0;
    for (const struct dirent *file; (file = readdir(folder));) {
        const char *name = file->d_name;

        if (strspn(name, "0123456789abcdef") != KEY_DIGITS ||
            strncmp(name + KEY_DIGITS, SUFFIX, strlen(SUFFIX)) != 0 ||
            fstatat(dirfd(folder), name, &info, AT_SYMLINK_NOFOLLOW) != 0 ||
            !S_ISREG(info.st_mode) || info.st_uid != geteuid())
            continue;
        const entry e = {(uint64_t)info.st_mtim.tv_sec * 1000000000 +
                             (uint64_t)info.st_mtim.tv_nsec,
                         name_of(strtoull(name, NULL, 16)), (uint64_t)info.st_size};
        const bool complete = !name[KEY_DIGITS + strlen(SUFFIX)];
        const bool kept = complete && is_kept(e.key);

        if (!kept && (purged || difftime(time(NULL), info.st_mtim.tv_sec) >
                                    (complete ? EXPIRY : HOUR))) {
            if (unlinkat(dirfd(folder), name, 0) == 0 && purged) ++*purged;
            continue;
        }
        total += (double)e.bytes;
        if (complete && !kept) tally_strbuf_add(entries, &e, sizeof e);
    }
    closedir(folder);
    if (entries->n)
        qsort(entries->at, entries->n / sizeof(entry), sizeof(entry),
              tally_compare_uint64);
    return total;
}

tally_status tally_cache_reserve(const tally_cache *c, uint64_t bytes)
{
    TALLY_SCOPED_STRBUF entries = {0};
    double total = scan(c, &entries, NULL) + (double)bytes, evictable = 0;
    double available = (double)INFINITY, margin = 0;
    const size_t count = entries.n / sizeof(entry);
    const entry *e = entries.at;
    struct statvfs disk;

    if (statvfs(c->folder, &disk) == 0 && disk.f_blocks) {
        available = (double)disk.f_bavail * (double)disk.f_frsize;
        margin = fmin(DISK_MARGIN, (double)disk.f_blocks * (double)disk.f_frsize / 8);
    }
    for (size_t i = 0; i < count; i++)
        evictable += (double)e[i].bytes;
    if (total - evictable > (double)c->limit)
        return TALLY_FAIL(
            FILE,
            "the prepared data takes at least %s MB in %s, and TALLY_CACHE_LIMIT is %s MB; "
            "raise it, or divide the data among more hosts with --shards blocks",
            TALLY_DIGITS(1e-6 * (total - evictable), 3), c->folder,
            TALLY_DIGITS(1e-6 * (double)c->limit, 3));
    if ((double)bytes > available + evictable)
        return TALLY_FAIL(
            FILE,
            "the prepared data needs at least %s MB more, and the disk of %s has %s MB left; " ADVICE,
            TALLY_DIGITS(1e-6 * (double)bytes, 3), c->folder,
            TALLY_DIGITS(1e-6 * available, 3));
    for (size_t i = 0;
         i < count && (total > (double)c->limit || available < (double)bytes + margin);
         i++) {
        tally_cache_remove(c, e[i].key);
        total -= (double)e[i].bytes;
        available += (double)e[i].bytes;
    }
    return TALLY_OK;
}

/* ---- a full disk or quota ---- */

/* When another file finds no space, the cache drops its older half, then all that the run does not use,
 * and then the run's own files.  The write is repeated after each. */

bool tally_cache_remove(const tally_cache *c, uint64_t key)
{
    char path[TALLY_PATH_MOST];

    return !tally_private_is_forbidden() && path_of(c, key, path) && unlink(path) == 0;
}

static bool evict_older_half(const tally_cache *c)
{
    TALLY_SCOPED_STRBUF entries = {0};
    uint64_t total = 0, freed = 0;
    bool has_freed = false;

    scan(c, &entries, NULL);
    const size_t count = entries.n / sizeof(entry);
    const entry *e = entries.at;

    for (size_t i = 0; i < count; i++)
        total += e[i].bytes;
    for (size_t i = 0; i < count && 2 * freed <= total; freed += e[i++].bytes)
        has_freed |= tally_cache_remove(c, e[i].key);
    return has_freed;
}

bool tally_cache_evict(const tally_cache *c, tally_status status)
{
    return tally_space_is_lacking(status) && evict_older_half(c);
}

/* A mapped file keeps its space when it is removed, so it is truncated as well.  Whoever reads it
 * then prepares the data again (mappings.c). */
static bool evict_kept(tally_cache *c)
{
    char path[TALLY_PATH_MOST];
    bool has_freed = false;

    c->has_given_way = true;
    for (size_t i = 0; i < c->kept_count && path_of(c, c->kept[i], path); i++) {
        const int file = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

        if (file < 0) continue;
        has_freed |= ftruncate(file, 0) == 0;
        close(file);
        unlink(path);
    }
    return has_freed;
}

static bool is_on(const tally_cache *c, dev_t device)
{
    struct stat info;

    return stat(c->folder, &info) == 0 && info.st_dev == device;
}

static bool evict_unused(const tally_cache *c, dev_t device, tally_space_level level)
{
    TALLY_SCOPED_STRBUF entries = {0};
    size_t purged = 0;

    if (!is_on(c, device)) return false;
    if (level == TALLY_SPACE_OLDER_HALF) return evict_older_half(c);
    scan(c, &entries, &purged);
    return purged > 0;
}

/* From the default folder, and from others that this process uses. */
static bool evict(dev_t device, tally_space_level level)
{
    TALLY_SCOPED_STRBUF folders = {0};
    tally_cache c;
    bool has_freed = false;

    if (tally_private_is_forbidden() || tally_cache_open(&c, NULL)) return false;
    if (!tally_cache_locate(&c)) has_freed = evict_unused(&c, device, level);
    pthread_mutex_lock(&lock);
    for (tally_cache *used = in_use; used; used = used->next) {
        if (level == TALLY_SPACE_ALL && is_on(used, device))
            has_freed |= evict_kept(used);
        if (strcmp(used->folder, c.folder) != 0)
            tally_strbuf_add(&folders, used->folder, sizeof used->folder);
    }
    pthread_mutex_unlock(&lock);
    for (size_t at = 0; at < folders.n; at += sizeof c.folder) {
        memcpy(c.folder, (const char *)folders.at + at, sizeof c.folder);
        has_freed |= evict_unused(&c, device, level);
    }
    return has_freed;
}

void tally_cache_enable_eviction(void)
{
    tally_space_set_evictor(evict);
}

/* ---- files ---- */

static tally_status write_error(const tally_cache *c)
{
    const int code = errno;

    return tally_error_set_cause(TALLY_FAIL(FILE,
                                            "cannot write to the cache %s: %s; " ADVICE,
                                            c->folder, strerror(code)),
                                 tally_cause_of_errno(code));
}

tally_status tally_cache_create(tally_cache_file *f, tally_cache *c, uint64_t key)
{
    char path[TALLY_PATH_MOST];

    *f = (tally_cache_file){.cache = c, .key = key, .descriptor = -1};
    if (!path_of(c, key, path))
        return TALLY_FAIL(
            FILE,
            "cannot create a cache in ~/.cache or in the temporary folder; " ADVICE);
    for (int attempt = 1;; attempt++) {
        TALLY_TRY(tally_path(f->temporary, "%s.XXXXXX", path));
        if (tally_private_is_forbidden() || !tally_file_exists(c->folder))
            TALLY_TRY(tally_private_folder_make(c->folder));
        f->descriptor = mkostemp(f->temporary, O_CLOEXEC);
        if (f->descriptor >= 0) return TALLY_OK;
        if (errno != ENOENT || attempt == TALLY_CACHE_ATTEMPTS) return write_error(c);
    }
}

tally_status tally_cache_write(tally_cache_file *f, const void *bytes, size_t n)
{
    tally_cache *c = f->cache;
    /* A scan of the folder is slow, and also sees what other processes have written. */
    const uint64_t interval =
        1 + (uint64_t)fmin((double)c->limit / 32, DISK_MARGIN / 4.0);
    const uint64_t before = atomic_fetch_add(&c->written, n);

    if (!before || before / interval != (before + n) / interval)
        TALLY_TRY(tally_cache_reserve(c, n));
    for (size_t done = 0; done < n;) {
        const ssize_t wrote =
            write(f->descriptor, (const char *)bytes + done, n - done);

        /* A checksum finds the earlier bytes that NFS may have dropped. */
        if (wrote < 0 && errno != EINTR && !tally_cache_evict(c, write_error(c)))
            return TALLY_FILE;
        if (wrote > 0) done += (size_t)wrote;
    }
    return TALLY_OK;
}

void tally_cache_discard(tally_cache_file *f)
{
    close(f->descriptor);
    unlink(f->temporary);
}

/* No fsync: the checksums find what a crash has lost.  A file that was removed while it was
 * written is no error either, since its reader prepares it again. */
tally_status tally_cache_commit(tally_cache_file *f, tally_passage record)
{
    trailer end = {.data_bytes = (uint64_t)lseek(f->descriptor, 0, SEEK_CUR),
                   .record_bytes = record.n,
                   .checksum = XXH3_64bits_withSeed(record.at, record.n, f->key)};
    tally_status status = tally_cache_write(f, record.at, record.n);
    char path[TALLY_PATH_MOST];

    memcpy(end.magic, magic, sizeof magic);
    if (!status) status = tally_cache_write(f, &end, sizeof end);
    if (close(f->descriptor) != 0 && !status) status = write_error(f->cache);
    if (!status && (!path_of(f->cache, f->key, path) ||
                    (rename(f->temporary, path) != 0 && errno != ENOENT)))
        status = write_error(f->cache);
    if (status) unlink(f->temporary);
    return status;
}

void tally_cache_save(tally_cache *c, uint64_t key, tally_passage record)
{
    tally_cache_file f;

    if (tally_cache_create(&f, c, key) || tally_cache_commit(&f, record))
        tally_error_clear();
}

bool tally_cache_save_error(const char *text, char path[TALLY_PATH_MOST])
{
    tally_cache c;

    if (tally_private_is_forbidden() || tally_cache_open(&c, NULL) ||
        tally_cache_locate(&c) || !c.folder[0] ||
        tally_path(path, "%s/error-XXXXXX", c.folder))
        return false;
    const int file = mkostemp(path, O_CLOEXEC);

    if (file < 0) return false;
    const bool is_written = write(file, text, strlen(text)) == (ssize_t)strlen(text);

    return close(file) == 0 && is_written;
}

static bool read_record(int file, uint64_t key, tally_strbuf *record)
{
    struct stat info;
    trailer end;

    if (fstat(file, &info) != 0 || info.st_size < (off_t)sizeof end) return false;
    const uint64_t inside = (uint64_t)info.st_size - sizeof end;

    if (pread(file, &end, sizeof end, (off_t)inside) != sizeof end ||
        memcmp(end.magic, magic, sizeof magic) != 0 || end.record_bytes > inside ||
        end.data_bytes != inside - end.record_bytes)
        return false;
    if (!tally_private_is_forbidden() &&
        difftime(time(NULL), info.st_mtim.tv_sec) > HOUR)
        futimens(file, NULL); /* recently used */
    return tally_strbuf_extend(record, end.record_bytes) &&
           pread(file, record->at, record->n, (off_t)end.data_bytes) ==
               (ssize_t)record->n &&
           XXH3_64bits_withSeed(record->at, record->n, key) == end.checksum;
}

bool tally_cache_load(const tally_cache *c, uint64_t key, tally_strbuf *record,
                      int *descriptor)
{
    char path[TALLY_PATH_MOST];
    const int file = path_of(c, key, path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    tally_strbuf_close(record);
    if (file < 0) return false;
    const bool valid = read_record(file, key, record);

    if (!valid) tally_strbuf_close(record);
    if (valid && descriptor)
        *descriptor = file;
    else
        close(file);
    return valid;
}

bool tally_cache_has(const tally_cache *c, uint64_t key)
{
    char path[TALLY_PATH_MOST];

    return path_of(c, key, path) && tally_file_exists(path);
}
