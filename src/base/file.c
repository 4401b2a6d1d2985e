/* file.c — files that are whole on disk, or known not to be.
 *
 *     write:    create, write ... write (hash on the way), fsync, close
 *     replace:  path.new written as above, rename over path, fsync of the directory
 *
 * A rename within a directory is atomic on every POSIX file system; that it survives a
 * power cut needs the fsyncs before and after.  It tries again only after the cache has
 * freed space (space.h), and does not guess what a failing disk meant. */

#include "base/file.h"

#include "base/allocation.h"
#include "base/status.h"
#include "base/system/memory.h"
#include "base/system/space.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

tally_status tally_path(char *to, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    int length = vsnprintf(to, TALLY_PATH_MOST, format, arguments);
    va_end(arguments);
    if (length < 0 || length >= TALLY_PATH_MOST)
        return TALLY_FAIL(FILE, "the path %.60s... is longer than %d bytes", to,
                          TALLY_PATH_MOST - 1);
    return TALLY_OK;
}

tally_status tally_file_create(tally_file *f, const char *path)
{
    f->open = false;
    f->hash = NULL;
    f->stamp = (tally_stamp){0};
    TALLY_TRY(tally_path(f->path, "%s", path));
    f->descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    if (f->descriptor < 0) return TALLY_FAIL_ERRNO(errno, "cannot create %s", path);
    f->open = true;
    f->hash = XXH3_createState();
    if (!f->hash || XXH3_64bits_reset(f->hash) != XXH_OK)
        return TALLY_FAIL(MEMORY, "no memory for the checksum of %s", path);
    return TALLY_OK;
}

tally_status tally_file_write(tally_file *f, const void *p, size_t n)
{
    const char *at = p;

    if (n && XXH3_64bits_update(f->hash, p, n) != XXH_OK)
        return TALLY_FAIL(MEMORY, "cannot compute the checksum of %s", f->path);
    f->stamp.bytes += n;
    while (n > 0) {
        ssize_t done = write(f->descriptor, at, n);

        if (done < 0 && errno == EINTR) continue;
        if (done <= 0)
            return TALLY_FAIL_ERRNO(done < 0 ? errno : EIO,
                                    "cannot write %s at byte %llu", f->path,
                                    (unsigned long long)(f->stamp.bytes - n));
        at += done;
        n -= (size_t)done;
    }
    return TALLY_OK;
}

tally_status tally_file_finish(tally_file *f)
{
    if (fsync(f->descriptor) != 0)
        return TALLY_FAIL_ERRNO(errno, "cannot fsync %s", f->path);
    f->open = false;
    if (close(f->descriptor) != 0)
        return TALLY_FAIL_ERRNO(errno, "cannot close %s", f->path);
    f->stamp.xxh3 = XXH3_64bits_digest(f->hash);
    return TALLY_OK;
}

void tally_file_close(tally_file *f)
{
    if (f->open) close(f->descriptor);
    f->open = false;
    XXH3_freeState(f->hash);
    f->hash = NULL;
}

/* Reads n bytes into bytes, which the caller frees. */
static tally_status read_all(int descriptor, const char *path, char *bytes, size_t n)
{
    size_t used = 0;

    while (used < n) {
        ssize_t done = read(descriptor, bytes + used, n - used);

        if (done < 0 && errno == EINTR) continue;
        if (done < 0)
            return TALLY_FAIL(FILE, "cannot read %s at byte %zu: %s", path, used,
                              strerror(errno));
        if (done == 0)
            return TALLY_FAIL(
                FILE, "%s ended at byte %zu while being read, expected %zu bytes", path,
                used, n);
        used += (size_t)done;
    }
    bytes[n] = '\0';
    return TALLY_OK;
}

/* The size of a regular file of at most `most` bytes. */
static tally_status measure(int descriptor, const char *path, size_t most, size_t *n)
{
    struct stat facts;

    if (fstat(descriptor, &facts) != 0)
        return TALLY_FAIL(FILE, "cannot get the size of %s: %s", path, strerror(errno));
    if (!S_ISREG(facts.st_mode))
        return TALLY_FAIL(FILE, "%s is not a regular file", path);
    if ((uint64_t)facts.st_size > most)
        return TALLY_FAIL(FILE, "%s has %lld bytes, at most %zu are expected", path,
                          (long long)facts.st_size, most);
    *n = (size_t)facts.st_size;
    return TALLY_OK;
}

static tally_status read_open(int descriptor, const char *path, size_t most,
                              char **bytes, size_t *n)
{
    TALLY_TRY(measure(descriptor, path, most, n));
    *bytes = tally_memory_allows(*n) ? malloc(*n + 1) : NULL;
    if (!*bytes) return TALLY_FAIL(MEMORY, "no memory for %s of %zu bytes", path, *n);
    return read_all(descriptor, path, *bytes, *n);
}

tally_status tally_file_read(const char *path, size_t most, char **bytes, size_t *n)
{
    /* Not blocking, so that a FIFO in place of a file is found out, not waited for. */
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    *bytes = NULL;
    if (descriptor < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    tally_status status = read_open(descriptor, path, most, bytes, n);
    close(descriptor);
    if (status) {
        free(*bytes);
        *bytes = NULL;
    }
    return status;
}

bool tally_file_exists(const char *path)
{
    struct stat facts;

    return lstat(path, &facts) == 0;
}

tally_status tally_file_look(const char *path, bool *there, uint64_t *bytes)
{
    struct stat facts;

    *there = stat(path, &facts) == 0;
    if (*there && bytes) *bytes = (uint64_t)facts.st_size;
    if (*there || errno == ENOENT || errno == ENOTDIR) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot stat %s: %s", path, strerror(errno));
}

/* ---- directories ---- */

tally_status tally_directory_sync(const char *path)
{
    int descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    /* A directory may be writable but not readable; then it cannot be synced. */
    if (descriptor < 0 && errno == EACCES) return TALLY_OK;
    if (descriptor < 0)
        return TALLY_FAIL_ERRNO(errno, "cannot open the directory %s", path);
    /* EINVAL: this file system has no fsync of directories; it orders names itself. */
    bool good = fsync(descriptor) == 0 || errno == EINVAL;
    int why = errno;
    close(descriptor);
    if (!good) return TALLY_FAIL_ERRNO(why, "cannot fsync the directory %s", path);
    return TALLY_OK;
}

/* Syncs the directory that a path is in. */
static tally_status sync_above(const char *path)
{
    char copy[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(copy, "%s", path));
    return tally_directory_sync(dirname(copy));
}

static tally_status make_one(const char *path)
{
    struct stat facts;

    if (mkdir(path, 0777) == 0) {
        const tally_status status = sync_above(path);

        if (status) rmdir(path); /* so that a retry repeats the fsync */
        return status;
    }
    int why = errno;
    if (stat(path, &facts) != 0) {
        if (why == EEXIST && errno != ENOENT) why = errno;
    } else if (S_ISDIR(facts.st_mode)) {
        return TALLY_OK;
    }
    return TALLY_FAIL_ERRNO(why, "cannot make the directory %s", path);
}

static tally_status make_all(const char *path)
{
    char part[TALLY_PATH_MOST];

    if (!path[0]) return TALLY_FAIL(FILE, "the name of the directory is empty");
    TALLY_TRY(tally_path(part, "%s", path));
    for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        TALLY_TRY(make_one(part));
        *slash = '/';
    }
    return make_one(part);
}

tally_status tally_directory_make(const char *path)
{
    tally_status status = make_all(path);

    for (int level = 0; tally_space_reclaim(status, path, &level);)
        status = make_all(path);
    return status;
}

/* ---- replacing ---- */

static tally_status write_all(const char *path, const tally_file_piece *pieces,
                              size_t count)
{
    tally_file file = {0};
    tally_status status = tally_file_create(&file, path);

    for (size_t i = 0; !status && i < count; i++)
        status = tally_file_write(&file, pieces[i].at, pieces[i].n);
    if (!status) status = tally_file_finish(&file);
    tally_file_close(&file);
    return status;
}

/* Renames `fresh` to `path`, or removes it if writing it has ended with a failure. */
static tally_status publish(tally_status status, const char *fresh, const char *path)
{
    if (!status && rename(fresh, path) != 0)
        status = TALLY_FAIL_ERRNO(errno, "cannot rename %s to %s", fresh, path);
    if (!status) return sync_above(path);
    unlink(fresh);
    return status;
}

tally_status tally_file_replace_pieces(const char *path, const char *fresh,
                                       const tally_file_piece *pieces, size_t count)
{
    tally_status status = publish(write_all(fresh, pieces, count), fresh, path);

    for (int level = 0; tally_space_reclaim(status, path, &level);)
        status = publish(write_all(fresh, pieces, count), fresh, path);
    return status;
}

tally_status tally_file_replace(const char *path, const char *text, size_t n)
{
    char fresh[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(fresh, "%s.new", path));
    return tally_file_replace_pieces(path, fresh, &(tally_file_piece){text, n}, 1);
}

static tally_status copy_open(int descriptor, const char *from, size_t most,
                              tally_file *to)
{
    enum { CHUNK = 1 << 20 };

    TALLY_SCOPED char *chunk = malloc(CHUNK + 1);
    size_t left = 0;

    if (!chunk) return TALLY_FAIL(MEMORY, "no memory to copy %s", from);
    TALLY_TRY(measure(descriptor, from, most, &left));
    for (size_t n; left > 0; left -= n) {
        n = left < CHUNK ? left : CHUNK;
        TALLY_TRY(read_all(descriptor, from, chunk, n));
        TALLY_TRY(tally_file_write(to, chunk, n));
    }
    return tally_file_finish(to);
}

static tally_status copy(const char *from, const char *to, size_t most)
{
    char fresh[TALLY_PATH_MOST];
    tally_file file = {0};

    TALLY_TRY(tally_path(fresh, "%s.new", to));
    int descriptor = open(from, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (descriptor < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", from, strerror(errno));
    tally_status status = tally_file_create(&file, fresh);
    if (!status) status = copy_open(descriptor, from, most, &file);
    tally_file_close(&file);
    close(descriptor);
    return publish(status, fresh, to);
}

tally_status tally_file_copy(const char *from, const char *to, size_t most)
{
    tally_status status = copy(from, to, most);

    for (int level = 0; tally_space_reclaim(status, to, &level);)
        status = copy(from, to, most);
    return status;
}
