/* shared_array.c — an array that other processes of the machine can map without a copy.
 *
 * It is an anonymous file (memfd_create) that grows by remapping pages.  Other
 * processes open it as /proc/PID/fd/N, so neither /dev/shm nor its size matters.  The
 * inode number confirms that it is still the same file. */

#include "data/io/shared_array.h"

#include "base/status.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static void *map(const tally_shared_array *p, size_t bytes)
{
    void *at =
        p->at ? mremap(p->at, p->bytes, bytes, MREMAP_MAYMOVE)
              : mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, p->file - 1, 0);

    return at == MAP_FAILED ? NULL : at;
}

bool tally_shared_array_grow(tally_shared_array *p, size_t bytes)
{
    if (!p->file) p->file = memfd_create("tally", MFD_CLOEXEC) + 1;
    if (!p->file || ftruncate(p->file - 1, (off_t)bytes) != 0) return false;
    void *at = map(p, bytes);
    if (!at) return false;
    p->at = at;
    p->bytes = bytes;
    return true;
}

json_t *tally_shared_array_export(const tally_shared_array *p)
{
    struct stat file;

    if (!p->file || fstat(p->file - 1, &file) != 0) return NULL;
    return json_pack("{s:I, s:i, s:I, s:I}", "process", (json_int_t)getpid(), "file",
                     p->file - 1, "number", (json_int_t)file.st_ino, "bytes",
                     (json_int_t)p->bytes);
}

tally_status tally_shared_array_attach(tally_shared_array *p, json_t *handle)
{
    json_int_t process = 0, descriptor = 0, number = 0, bytes = 0;
    struct stat info;
    char path[64];

    json_unpack(handle, "{s:I, s:I, s:I, s:I}", "process", &process, "file",
                &descriptor, "number", &number, "bytes", &bytes);
    snprintf(path, sizeof path, "/proc/%lld/fd/%lld", process, descriptor);
    const int file = open(path, O_RDONLY | O_CLOEXEC);

    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    const bool is_same = fstat(file, &info) == 0 && (json_int_t)info.st_ino == number &&
                         bytes > 0 && info.st_size >= bytes;
    void *at =
        is_same ? mmap(NULL, (size_t)bytes, PROT_READ, MAP_SHARED, file, 0) : NULL;
    const int error = errno;

    close(file);
    if (!is_same)
        return TALLY_FAIL(
            FILE, "%s is not the array that another rank on this machine shared", path);
    if (at == MAP_FAILED) return TALLY_FAIL_ERRNO(error, "cannot map %s", path);
    *p = (tally_shared_array){.at = at, .bytes = (size_t)bytes};
    return TALLY_OK;
}

void tally_shared_array_close(tally_shared_array *p)
{
    if (p->at) munmap(p->at, p->bytes);
    if (p->file) close(p->file - 1);
    *p = (tally_shared_array){0};
}
