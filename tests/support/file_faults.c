/* file_faults.c — a library for LD_PRELOAD that disturbs the k-th file operation in a folder.
 *
 *     FAULT_DIR       the folder, as an absolute path without symbolic links
 *     FAULT           KIND@K for call K, counted from 1; KIND@K+ also for all later ones
 *     FAULT_MATCH     counts only calls whose "NAME PATH" matches this pattern of fnmatch
 *     FAULT_RANK      disturbs only this MPI rank
 *     FAULT_LOG       a file that gets K, NAME, ok or failed, and the paths of each call
 *
 *     kill    SIGKILL before the call
 *     eio     the call fails with EIO
 *     full    it fails with ENOSPC, if it needs space
 *     short   it writes half of its bytes, if it is a write
 *     run     `FAULT_COMMAND NAME PATH` runs first; an exit code other than 0 is the call's errno
 *
 * The C library writes and reads streams internally, so they fail at fflush, fclose and fread. */

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define NEXT(function) (__extension__(typeof(&(function))) dlsym(RTLD_NEXT, #function))

static const char *folder, *pattern, *command; /* no folder: nothing is disturbed */
static char kind[8];
static long first = LONG_MAX, last = LONG_MAX;
static _Atomic long count;
static int log_file = -1;

typedef struct call {
    const char *name;
    bool needs_space;
    char path[PATH_MAX],
        target[PATH_MAX]; /* absolute; the latter of a rename or link */
    long number;          /* 0: it is not counted */
    bool is_short;
} call;

static bool is_chosen_rank(void)
{
    const char *chosen = getenv("FAULT_RANK"), *rank = getenv("OMPI_COMM_WORLD_RANK");

    if (!rank) rank = getenv("PMI_RANK");
    return !chosen || (rank && strcmp(rank, chosen) == 0);
}

__attribute__((constructor)) static void configure(void)
{
    const char *fault = getenv("FAULT"), *log_path = getenv("FAULT_LOG");
    char sign = 0;

    if (!is_chosen_rank()) return;
    if (fault && sscanf(fault, "%7[a-z]@%ld%c", kind, &first, &sign) < 2) abort();
    if (sign != '+') last = first;
    if (log_path)
        log_file = open(log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    pattern = getenv("FAULT_MATCH");
    command = getenv("FAULT_COMMAND");
    folder = getenv("FAULT_DIR");
}

/* to <- the path of `name` in an open directory, or that of the descriptor if name is NULL. */
static void resolve(char *to, int descriptor, const char *name)
{
    char link[32] = "/proc/self/cwd";
    const int error = errno;
    size_t n = 0;

    if (!folder) return;
    if (descriptor != AT_FDCWD)
        snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (!name || *name != '/') {
        const long length = syscall(SYS_readlinkat, AT_FDCWD, link, to, PATH_MAX - 1);

        n = length > 0 ? (size_t)length : 0;
    }
    snprintf(to + n, PATH_MAX - n, "%s%s", n && name ? "/" : "", name ? name : "");
    errno = error;
}

static void log_call(const call *c, bool ok)
{
    const int error = errno;

    if (c->number && log_file >= 0)
        dprintf(log_file, "%ld\t%s\t%s\t%s\t%s\n", c->number, c->name,
                ok ? "ok" : "failed", c->path, c->target);
    errno = error;
}

static int run_command(const call *c)
{
    char path[PATH_MAX];
    char *const words[] = {(char *)command, (char *)c->name, (char *)c->path, NULL};
    int status = 0;
    pid_t child;

    snprintf(path, sizeof path, "PATH=%s", getenv("PATH"));
    if (!command ||
        posix_spawn(&child, command, NULL, NULL, words, (char *[]){path, NULL}) != 0)
        abort();
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    return WEXITSTATUS(status);
}

static bool is_counted(const call *c)
{
    char text[PATH_MAX + 16];

    if (!folder || strncmp(c->path, folder, strlen(folder)) != 0) return false;
    snprintf(text, sizeof text, "%s %s", c->name, c->path);
    return !pattern || fnmatch(pattern, text, 0) == 0;
}

/* Counts the call and applies the fault.  If it fails, errno is set. */
static bool fails(call *c, int descriptor, const char *name)
{
    int error = 0;

    resolve(c->path, descriptor, name);
    if (!is_counted(c)) return false;
    c->number = ++count;
    if (c->number < first || c->number > last) return false;
    if (strcmp(kind, "kill") == 0) {
        log_call(c, false);
        raise(SIGKILL);
    }
    if (strcmp(kind, "eio") == 0) error = EIO;
    if (strcmp(kind, "full") == 0 && c->needs_space) error = ENOSPC;
    if (strcmp(kind, "run") == 0) error = run_command(c);
    c->is_short = strcmp(kind, "short") == 0;
    if (error) errno = error;
    return error != 0;
}

static int finish(const call *c, int result)
{
    log_call(c, result >= 0);
    return result;
}

static ssize_t finish_transfer(const call *c, ssize_t bytes)
{
    log_call(c, bytes >= 0);
    return bytes;
}

/* ---- descriptors ---- */

int open(const char *path, int flags, ...)
{
    const bool creates = flags & O_CREAT;
    call c = {creates ? "create" : "open", creates};
    va_list rest;

    va_start(rest, flags);
    const bool has_mode = creates || (flags & O_TMPFILE) == O_TMPFILE;
    const int mode = has_mode ? va_arg(rest, int) : 0;
    va_end(rest);
    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(open)(path, flags, mode));
}

int mkostemp(char *path, int flags)
{
    call c = {"create", true};

    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(mkostemp)(path, flags));
}

ssize_t write(int file, const void *p, size_t n)
{
    call c = {"write", true};

    if (fails(&c, file, NULL)) return finish_transfer(&c, -1);
    return finish_transfer(&c, NEXT(write)(file, p, c.is_short ? (n + 1) / 2 : n));
}

ssize_t pwrite(int file, const void *p, size_t n, off_t at)
{
    call c = {"write", true};

    if (fails(&c, file, NULL)) return finish_transfer(&c, -1);
    return finish_transfer(&c, NEXT(pwrite)(file, p, c.is_short ? (n + 1) / 2 : n, at));
}

ssize_t read(int file, void *p, size_t n)
{
    call c = {"read"};

    return finish_transfer(&c, fails(&c, file, NULL) ? -1 : NEXT(read)(file, p, n));
}

ssize_t pread(int file, void *p, size_t n, off_t at)
{
    call c = {"read"};

    return finish_transfer(&c,
                           fails(&c, file, NULL) ? -1 : NEXT(pread)(file, p, n, at));
}

int fsync(int file)
{
    call c = {"fsync", true};

    return finish(&c, fails(&c, file, NULL) ? -1 : NEXT(fsync)(file));
}

/* NFS reports a failed write here.  The descriptor is closed in any case. */
int close(int file)
{
    const int flags = fcntl(file, F_GETFL);
    call c = {"close", true};

    if (flags < 0 || (flags & O_ACCMODE) == O_RDONLY || !fails(&c, file, NULL))
        return finish(&c, NEXT(close)(file));
    NEXT(close)(file);
    return finish(&c, -1);
}

/* ---- names ---- */

int rename(const char *from, const char *to)
{
    call c = {"rename", true};

    resolve(c.target, AT_FDCWD, to);
    return finish(&c, fails(&c, AT_FDCWD, from) ? -1 : NEXT(rename)(from, to));
}

int renameat2(int a, const char *from, int b, const char *to, unsigned flags)
{
    call c = {"exchange", true};

    resolve(c.target, b, to);
    return finish(&c, fails(&c, a, from) ? -1 : NEXT(renameat2)(a, from, b, to, flags));
}

int linkat(int a, const char *from, int b, const char *to, int flags)
{
    call c = {"link", true};

    resolve(c.target, b, to);
    return finish(&c, fails(&c, a, from) ? -1 : NEXT(linkat)(a, from, b, to, flags));
}

int mkdir(const char *path, mode_t mode)
{
    call c = {"mkdir", true};

    if (access(path, F_OK) == 0) return NEXT(mkdir)(path, mode);
    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(mkdir)(path, mode));
}

int rmdir(const char *path)
{
    call c = {"remove"};

    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(rmdir)(path));
}

int unlink(const char *path)
{
    call c = {"remove"};

    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(unlink)(path));
}

int unlinkat(int in, const char *name, int flags)
{
    call c = {"remove"};

    return finish(&c, fails(&c, in, name) ? -1 : NEXT(unlinkat)(in, name, flags));
}

int stat(const char *path, struct stat *facts)
{
    call c = {"stat"};

    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(stat)(path, facts));
}

int lstat(const char *path, struct stat *facts)
{
    call c = {"stat"};

    return finish(&c, fails(&c, AT_FDCWD, path) ? -1 : NEXT(lstat)(path, facts));
}

DIR *opendir(const char *path)
{
    call c = {"list"};
    DIR *directory = fails(&c, AT_FDCWD, path) ? NULL : NEXT(opendir)(path);

    log_call(&c, directory != NULL);
    return directory;
}

/* ---- streams ---- */

FILE *fopen(const char *path, const char *mode)
{
    call c = {*mode == 'r' ? "open" : "create", *mode != 'r'};
    FILE *stream = fails(&c, AT_FDCWD, path) ? NULL : NEXT(fopen)(path, mode);

    log_call(&c, stream != NULL);
    return stream;
}

size_t fread(void *p, size_t size, size_t n, FILE *stream)
{
    call c = {"read"};
    const bool failed = fails(&c, fileno(stream), NULL);

    log_call(&c, !failed);
    if (!failed) return NEXT(fread)(p, size, n, stream);
    stream->_flags |= _IO_ERR_SEEN;
    return 0;
}

/* A failure drops the buffered bytes. */
static bool fails_to_flush(FILE *stream)
{
    call c = {"flush", true};
    const bool failed = stream && __fpending(stream) && fails(&c, fileno(stream), NULL);

    log_call(&c, !failed);
    if (!failed) return false;
    __fpurge(stream);
    stream->_flags |= _IO_ERR_SEEN;
    return true;
}

int fflush(FILE *stream)
{
    return fails_to_flush(stream) ? EOF : NEXT(fflush)(stream);
}

int fclose(FILE *stream)
{
    const bool failed = fails_to_flush(stream);

    return NEXT(fclose)(stream) != 0 || failed ? EOF : 0;
}
