/* lock.c — an exclusive lock on a run folder.
 *
 * The lock is flock on FOLDER/lock, which the kernel releases however the process ends.
 * Some file systems have no locks (Lustre mounted noflock, NFS without lockd).  The
 * fallback has two parts:
 *
 *     a socket    abstract, named after the folder's device and inode; it excludes
 *                 other runs on this machine and is released in the same way
 *     a file      each run replaces FOLDER/lock; a run on another machine notices that
 *                 before its next write, and ends */

#include "run/checkpoint/lock.h"

#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static tally_status fail_busy(const char *folder)
{
    return TALLY_FAIL(BUSY,
                      "another run is using %s: wait for it to end, or choose "
                      "another --output",
                      folder);
}

/* On a system without abstract sockets, only the lock file protects the folder. */
static tally_status bind_socket(tally_lock *l, const char *folder)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct stat s;

    if (stat(folder, &s) != 0)
        return TALLY_FAIL(FILE, "cannot stat %s: %s", folder, strerror(errno));
    int length =
        snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "tally-run-%jx-%jx",
                 (uintmax_t)s.st_dev, (uintmax_t)s.st_ino);
    socklen_t size =
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1) + (socklen_t)length;

    l->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (l->socket < 0 || bind(l->socket, (const struct sockaddr *)&address, size) == 0)
        return TALLY_OK;
    return errno == EADDRINUSE ? fail_busy(folder) : TALLY_OK;
}

static bool has_no_locks(int error)
{
    return error == ENOSYS || error == EOPNOTSUPP || error == ENOLCK;
}

tally_status tally_lock_take(tally_lock *l, const char *folder)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    l->file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (l->file < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (flock(l->file, LOCK_EX | LOCK_NB) == 0) return TALLY_OK;
    if (errno == EWOULDBLOCK) return fail_busy(folder);
    l->fallback = has_no_locks(errno);
    return l->fallback ? bind_socket(l, folder)
                       : TALLY_FAIL(FILE, "cannot lock %s: %s", path, strerror(errno));
}

/* The new file is created before the old one is closed, so their inodes differ. */
tally_status tally_lock_claim(tally_lock *l, const char *folder, uint64_t run)
{
    char path[TALLY_PATH_MOST], temporary[TALLY_PATH_MOST];

    if (!l->fallback) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/lock", folder));
    TALLY_TRY(tally_path(temporary, "%s/.seen-%016" PRIx64 "-lock", folder, run));
    int file = open(temporary, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (file < 0)
        return TALLY_FAIL(FILE, "cannot create %s: %s", temporary, strerror(errno));
    close(l->file);
    l->file = file;
    if (rename(temporary, path) == 0) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", temporary, path,
                      strerror(errno));
}

tally_status tally_lock_check(const tally_lock *l, const char *folder)
{
    char path[TALLY_PATH_MOST];
    struct stat held, current;

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    bool exists = stat(path, &current) == 0;
    if (exists && fstat(l->file, &held) == 0 && held.st_dev == current.st_dev &&
        held.st_ino == current.st_ino)
        return TALLY_OK;
    if (exists && l->fallback)
        return TALLY_FAIL(
            BUSY,
            "another run has taken over %s: its file system has no locks, so the run "
            "that started last continues",
            folder);
    return TALLY_FAIL(
        FILE,
        "%s was deleted, moved or replaced: its lock file is not the one that this "
        "run holds",
        folder);
}

void tally_lock_release(tally_lock *l)
{
    if (l->file >= 0) close(l->file);
    if (l->socket >= 0) close(l->socket);
    *l = TALLY_LOCK_NONE;
}
