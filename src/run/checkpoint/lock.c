/* lock.c — a run folder is used by one run at a time.
 *
 *     flock      of FOLDER/lock; the kernel lets go of it however the process ends
 *
 * Some file systems have no locks: Lustre mounted noflock, NFS without lockd.  Then
 *
 *     a name     in the kernel, of the folder's device and inode, keeps out other runs
 *                of this machine, and is let go of in the same way
 *     a file     that each run puts in the place of FOLDER/lock: a run on another machine
 *                sees before it writes again that the lock is not its own, and ends.
 */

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

static tally_status refuse(const char *folder)
{
    return TALLY_FAIL(BUSY,
                      "another run is using %s: wait for its end, or choose another "
                      "--out",
                      folder);
}

/* Abstract: no file stands for it.  Where there are no such sockets the file alone
 * guards. */
static tally_status take_name(tally_lock *l, const char *folder)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    struct stat s;

    if (stat(folder, &s) != 0)
        return TALLY_FAIL(FILE, "cannot look at %s: %s", folder, strerror(errno));
    int length =
        snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "tally-run-%jx-%jx",
                 (uintmax_t)s.st_dev, (uintmax_t)s.st_ino);
    socklen_t size =
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1) + (socklen_t)length;

    l->name = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (l->name < 0 || bind(l->name, (const struct sockaddr *)&name, size) == 0)
        return TALLY_OK;
    return errno == EADDRINUSE ? refuse(folder) : TALLY_OK;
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
    if (errno == EWOULDBLOCK) return refuse(folder);
    l->weak = has_no_locks(errno);
    return l->weak ? take_name(l, folder)
                   : TALLY_FAIL(FILE, "cannot lock %s: %s", path, strerror(errno));
}

/* The new file is there before the old one goes, so they cannot be of one inode. */
tally_status tally_lock_claim(tally_lock *l, const char *folder, uint64_t run)
{
    char path[TALLY_PATH_MOST], aside[TALLY_PATH_MOST];

    if (!l->weak) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/lock", folder));
    TALLY_TRY(tally_path(aside, "%s/.seen-%016" PRIx64 "-lock", folder, run));
    int file = open(aside, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (file < 0)
        return TALLY_FAIL(FILE, "cannot create %s: %s", aside, strerror(errno));
    close(l->file);
    l->file = file;
    if (rename(aside, path) == 0) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", aside, path, strerror(errno));
}

tally_status tally_lock_check(const tally_lock *l, const char *folder)
{
    char path[TALLY_PATH_MOST];
    struct stat held, there;

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    bool stands = stat(path, &there) == 0;
    if (stands && fstat(l->file, &held) == 0 && held.st_dev == there.st_dev &&
        held.st_ino == there.st_ino)
        return TALLY_OK;
    if (stands && l->weak)
        return TALLY_FAIL(
            BUSY,
            "another run has taken %s over: its file system has no locks, "
            "so the run that started last goes on",
            folder);
    return TALLY_FAIL(
        FILE,
        "%s is gone or was moved, or another folder stands there: its lock "
        "is not the one that this run holds",
        folder);
}

void tally_lock_release(tally_lock *l)
{
    if (l->file >= 0) close(l->file);
    if (l->name >= 0) close(l->name);
    *l = TALLY_LOCK_NONE;
}
