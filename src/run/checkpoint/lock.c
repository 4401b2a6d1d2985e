/* lock.c — an exclusive lock on a run folder.
 *
 * The lock is flock on FOLDER/lock, which the kernel releases however the process ends.
 * Some file systems have no locks (Lustre mounted noflock, NFS without lockd, Cray's DVS),
 * and on others they hold only within one machine (localflock, nolock), which flock does
 * not reveal.  Two more mechanisms cover those:
 *
 *     a socket    where flock fails: abstract, named after the folder's device and inode;
 *                 it excludes other runs on this machine and is released in the same way
 *     a token     always: each run writes its own into FOLDER/lock; a run on another
 *                 machine notices that before its next checkpoint, and ends
 *
 * Under `tally launch --elastic` the number of the launch follows the token.  A later launch
 * replaces a lock file that a lost host still holds, and an earlier one may not write. */

#include "run/checkpoint/lock.h"

#include "base/file.h"
#include "run/elastic/supervision.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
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

/* 0 if the owner has no supervisor, or there is no owner. */
static uint64_t read_launch(const char *path)
{
    uint64_t content[2] = {0};
    int file = open(path, O_RDONLY | O_CLOEXEC);

    if (file < 0) return 0;
    bool complete = pread(file, content, sizeof content, 0) == sizeof content;

    close(file);
    return complete ? content[1] : 0;
}

tally_status tally_lock_check_launch(const char *folder)
{
    const uint64_t launch = supervision_find().launch;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    if (!launch || read_launch(path) <= launch) return TALLY_OK;
    return TALLY_FAIL(BUSY, "a later launch has taken over %s", folder);
}

static tally_status lock_file(tally_lock *l, const char *folder, const char *path)
{
    l->file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (l->file < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (flock(l->file, LOCK_EX | LOCK_NB) == 0) return TALLY_OK;
    if (errno == EWOULDBLOCK) return fail_busy(folder);
    l->fallback = true;
    return bind_socket(l, folder);
}

tally_status tally_lock_take(tally_lock *l, const char *folder)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    TALLY_TRY(tally_lock_check_launch(folder));
    tally_status status = lock_file(l, folder, path);

    if (status != TALLY_BUSY || !supervision_find().launch || !read_launch(path))
        return status;
    tally_error_clear();
    tally_lock_release(l);
    unlink(path);
    l->replaced = true;
    return lock_file(l, folder, path);
}

/* 0 if the file has none. */
static uint64_t read_token(int file)
{
    uint64_t token = 0;

    return pread(file, &token, sizeof token, 0) == sizeof token ? token : 0;
}

static uint64_t new_token(uint64_t run)
{
    uint64_t token = 0;

    if (getrandom(&token, sizeof token, 0) != sizeof token)
        token = run ^ (uint64_t)time(NULL) << 32 ^ (uint64_t)getpid();
    return token ? token : 1;
}

/* The previous owner may be alive, and appends to the metrics until it notices.  A copy in
 * their place leaves it with a file that is not in the folder. */
static tally_status detach_metrics(const char *folder)
{
    char path[TALLY_PATH_MOST];
    bool exists;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    return exists ? tally_file_copy(path, path, SIZE_MAX / 2) : TALLY_OK;
}

static bool write_all(int file, const void *content, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        const ssize_t n =
            pwrite(file, (const char *)content + done, bytes - done, (off_t)done);

        if (n <= 0) return false;
        done += (size_t)n;
    }
    return true;
}

/* Each access opens the file anew: NFS shows a machine what another has written only
 * from close to open. */
tally_status tally_lock_claim(tally_lock *l, const char *folder, uint64_t run)
{
    char path[TALLY_PATH_MOST];
    const uint64_t token = new_token(run),
                   content[] = {token, supervision_find().launch};
    const size_t bytes = content[1] ? sizeof content : sizeof token;
    struct stat s = {0};

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    int file = open(path, O_RDWR | O_CLOEXEC);
    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    bool was_owned = read_token(file) != 0;
    bool written = fstat(file, &s) == 0 && write_all(file, content, bytes) &&
                   (s.st_size <= (off_t)bytes || ftruncate(file, (off_t)bytes) == 0);
    written &= close(file) == 0;
    /* On a full disk the run can still be loaded; the empty file then serves as token 0. */
    if (!written &&
        (was_owned || (errno != ENOSPC && errno != EDQUOT && errno != EFBIG)))
        return TALLY_FAIL(FILE, "cannot write %s: %s", path, strerror(errno));
    if (!written) (void)!truncate(path, 0);
    l->token = written ? token : 0;
    l->device = s.st_dev;
    l->inode = s.st_ino;
    return was_owned || l->replaced ? detach_metrics(folder) : TALLY_OK;
}

tally_status tally_lock_check(const tally_lock *l, const char *folder)
{
    char path[TALLY_PATH_MOST];
    struct stat s;

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    TALLY_TRY(tally_lock_check_launch(folder));
    const bool found = stat(path, &s) == 0;

    if (!found && errno != ENOENT && errno != ENOTDIR && errno != ESTALE)
        return TALLY_FAIL(FILE, "cannot stat %s: %s", path, strerror(errno));
    if (!found || s.st_dev != l->device || s.st_ino != l->inode)
        return TALLY_FAIL(
            FILE,
            "%s was deleted, moved or replaced: its lock file is not the one that this "
            "run holds",
            folder);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    uint64_t token = 0;
    int error = pread(file, &token, sizeof token, 0) < 0 ? errno : 0;
    close(file);
    if (error) return TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(error));
    if (token == l->token) return TALLY_OK;
    return TALLY_FAIL(BUSY,
                      "another run has taken over %s: its file system has no locks "
                      "across machines, so the run that started last continues",
                      folder);
}

/* An empty file tells the next run that nobody writes to the folder. */
void tally_lock_release(tally_lock *l)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/self/fd/%d", l->file);
    int file = l->token ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (file >= 0 && read_token(file) == l->token) (void)!ftruncate(file, 0);
    if (file >= 0) close(file);
    if (l->file >= 0) close(l->file);
    if (l->socket >= 0) close(l->socket);
    *l = TALLY_LOCK_NONE;
}
