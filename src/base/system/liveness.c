/* liveness.c — asks the kernel whether a process, such as the owner of a file lock, is alive.
 *
 * flock succeeds on every host at once under NFS with nolock or local_lock (nfs(5)), Lustre with
 * localflock, and many FUSE file systems.  An NFS client turns it into a byte-range lock (flock(2)),
 * which an flock on the server itself does not meet.  So the scope is the type of the file system,
 * and only types and mount options that are known to share their locks have one. */

#include "base/system/liveness.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include <xxhash.h>

/* ext4, XFS, Btrfs, ZFS, F2FS, tmpfs, overlayfs, CephFS */
static const uint32_t coherent_types[] = {0xef53,     0x58465342, 0x9123683e,
                                          0x2fc12fc1, 0xf2f52010, 0x01021994,
                                          0x794c7630, 0x00c36400};

static bool read_text(const char *path, char *text, size_t capacity)
{
    const int file = open(path, O_RDONLY | O_CLOEXEC);

    if (file < 0) return false;
    const ssize_t n = read(file, text, capacity - 1);

    close(file);
    text[n > 0 ? n : 0] = '\0';
    return n > 0;
}

uint64_t tally_pid_namespace(void)
{
    char boot[64], own[32];
    struct stat info;

    /* A /proc that was mounted in another PID namespace lists other processes. */
    if (!read_text("/proc/self/stat", own, sizeof own) ||
        strtol(own, NULL, 10) != getpid() ||
        !read_text("/proc/sys/kernel/random/boot_id", boot, sizeof boot) ||
        stat("/proc/self/ns/pid", &info) != 0)
        return 0;
    return XXH3_64bits_withSeed(boot, strlen(boot), info.st_ino);
}

enum { STAT_BYTES = 1024 };

/* The end of the second field of /proc/PID/stat, a name that may contain anything; or NULL. */
static const char *read_stat(uint64_t pid, char text[STAT_BYTES])
{
    char path[48];

    snprintf(path, sizeof path, "/proc/%" PRIu64 "/stat", pid);
    return read_text(path, text, STAT_BYTES) ? strrchr(text, ')') : NULL;
}

bool tally_process_is_stopped(uint64_t pid)
{
    char text[STAT_BYTES];
    const char *at = read_stat(pid, text);

    return at && strncasecmp(at, ") T", 3) == 0;
}

uint64_t tally_process_start(uint64_t pid)
{
    enum { NAME_FIELD = 2, START_FIELD = 22 }; /* proc_pid_stat(5) */

    char text[STAT_BYTES];
    const char *at = read_stat(pid, text);

    if (!at) return kill((pid_t)pid, 0) != 0 && errno == ESRCH ? 0 : UINT64_MAX;
    if (strncmp(at, ") Z", 3) == 0) return 0;
    for (int field = NAME_FIELD; at && field < START_FIELD; field++)
        at = strchr(at + 1, ' ');
    return at ? strtoull(at, NULL, 10) + 1 : UINT64_MAX;
}

static bool is_mounted_with_locks(dev_t device)
{
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    char number[32], *line = NULL;
    size_t capacity = 0;
    bool found = false;

    if (!mounts) return false;
    snprintf(number, sizeof number, " %u:%u /", major(device), minor(device));
    while (!found && getline(&line, &capacity, mounts) > 0)
        found = strstr(line, number) &&
                (strstr(line, ",local_lock=none") ||
                 strstr(line, ",local_lock=posix") || strstr(line, ",flock"));
    free(line);
    fclose(mounts);
    return found;
}

uint64_t tally_flock_scope(const char *path)
{
    const int file = open(path, O_RDWR | O_CLOEXEC);
    struct statfs disk;
    struct stat info;

    if (file < 0) return 0;
    const bool excludes = flock(file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK &&
                          fstatfs(file, &disk) == 0 && fstat(file, &info) == 0;

    close(file);
    if (!excludes) return 0;
    const uint32_t type = (uint32_t)disk.f_type;

    for (size_t i = 0; i < sizeof coherent_types / sizeof *coherent_types; i++)
        if (type == coherent_types[i]) return type;
    return is_mounted_with_locks(info.st_dev) ? type : 0;
}
