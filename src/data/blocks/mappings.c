/* mappings.c — the files that block stores map, and their repair when one is lost.
 *
 * Other jobs evict and replace the files of the cache.  A local file lasts while it is mapped, but
 * under NFS files that are in use can disappear (unlink(2), BUGS): only the client that removes one
 * knows to keep it, and the others get ESTALE.  Locks cannot prevent that, since they are advisory and
 * a mount may have none (nfs(5), "Using file locks with NFS").  A page that cannot be read then raises
 * SIGBUS, as one beyond the end of a file does (mmap(2), ERRORS).
 *
 * So the handler (mapped_files.c) has the file restored and mapped at the same address, where
 * MAP_FIXED discards the old pages, and the read is repeated.  That costs nothing until a file is
 * lost.  The repair may lock and allocate, because the signal is synchronous: it interrupts only code
 * that copies, converts or hashes rows, and no function that is unsafe in the sense of
 * signal-safety(7). */

#include "base/status.h"
#include "data/blocks/internal.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static tally_status refuse(size_t bytes, int error)
{
    return TALLY_FAIL_BECAUSE(
        MEMORY, NAMED_LIMIT,
        "cannot map %zu more bytes of data: %s; see ulimit -v and vm.max_map_count",
        bytes, strerror(error));
}

/* *at: where, or NULL for anywhere. */
static tally_status map(char **at, size_t bytes, int file)
{
    *at = mmap(*at, bytes, PROT_READ, MAP_SHARED | (*at ? MAP_FIXED : 0), file, 0);
    if (*at == MAP_FAILED) return refuse(bytes, errno);
    madvise(*at, bytes, MADV_RANDOM);
    return TALLY_OK;
}

tally_status store_map_file(file_mapping m, int file, char **at)
{
    tally_status status = map(&m.at, m.bytes, file);

    if (!status) status = tally_mapping_add(m, file);
    close(file);
    if (!status) *at = m.at;
    return status;
}

tally_status store_remap_file(char *at, size_t bytes, int file)
{
    const tally_status status = map(&at, bytes, file);

    close(file);
    return status;
}

/* Shared pages, like those of a file, keep their bytes after MADV_DONTNEED. */
tally_status store_remap_copy(char *at, size_t bytes, const char *from)
{
    char *copy =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (copy == MAP_FAILED) return refuse(bytes, errno);
    memcpy(copy, from, bytes);
    if (mremap(copy, bytes, bytes, MREMAP_MAYMOVE | MREMAP_FIXED, at) != MAP_FAILED)
        return TALLY_OK;
    const int error = errno;

    munmap(copy, bytes);
    return refuse(bytes, error);
}
