/* mappings.c — the files that block stores have mapped, and their repair when one is lost.
 *
 * Other jobs evict and replace the files of the cache.  A local file lasts while it is mapped, but
 * under NFS files that are in use can disappear (unlink(2), BUGS): only the client that removes one
 * knows to keep it, and the others get ESTALE.  Locks cannot prevent that, since they are advisory and
 * a mount may have none (nfs(5), "Using file locks with NFS").  A page that cannot be read then raises
 * SIGBUS, as one beyond the end of a file does (mmap(2), ERRORS).
 *
 * So a handler has the file restored and mapped at the same address, where MAP_FIXED discards the old
 * pages, and the read is repeated.  That costs nothing until a file is lost.  The handler may lock and
 * allocate, because the signal is synchronous: it interrupts only code that copies, converts or
 * hashes rows, and no function that is unsafe in the sense of signal-safety(7). */

#include "data/blocks/mappings.h"

#include "base/status.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

typedef struct mapping {
    char *at;
    size_t bytes;
    tally_block_store *store;
    size_t unit;
    store_restore_function *restore;
} mapping;

static void (*_Atomic end_process)(tally_status status);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for the rest */
static tally_strbuf mappings;
static struct sigaction previous;
static bool is_installed;

void tally_mappings_on_loss(void (*end)(tally_status status))
{
    end_process = end;
}

/* ---- the handler ---- */

static mapping find(const void *address)
{
    mapping found = {0};

    pthread_mutex_lock(&lock);
    const mapping *m = mappings.at;

    for (size_t i = 0; i < mappings.n / sizeof *m; i++)
        if ((uintptr_t)address - (uintptr_t)m[i].at < m[i].bytes) found = m[i];
    pthread_mutex_unlock(&lock);
    return found;
}

static bool repair(const void *address)
{
    const mapping m = find(address);
    tally_error error;

    if (!m.at) return false;
    tally_error_save(&error);
    const tally_status status = m.restore(m.store, m.unit, m.at, m.bytes);

    if (status && end_process) end_process(status);
    tally_error_restore(&error);
    return !status;
}

static void handle(int number, siginfo_t *info, void *context)
{
    const int error = errno;

    if (info->si_code == BUS_ADRERR && repair(info->si_addr)) {
        errno = error;
    } else if (previous.sa_handler == SIG_DFL || previous.sa_handler == SIG_IGN) {
        sigaction(number, &previous, NULL);
        raise(number);
    } else if (previous.sa_flags & SA_SIGINFO) {
        if (previous.sa_flags & (int)SA_RESETHAND) signal(number, SIG_DFL);
        previous.sa_sigaction(number, info, context);
    } else {
        previous.sa_handler(number);
    }
}

/* To restore one store's file may mean reading another's, so the signal stays unblocked. */
static void install(void)
{
    const struct sigaction action = {.sa_sigaction = handle,
                                     .sa_flags = SA_SIGINFO | SA_NODEFER};

    if (!is_installed) is_installed = sigaction(SIGBUS, &action, &previous) == 0;
}

/* A handler that came later stays, and may call this one. */
static void uninstall(void)
{
    struct sigaction current;

    if (is_installed && sigaction(SIGBUS, NULL, &current) == 0 &&
        current.sa_sigaction == handle)
        is_installed = sigaction(SIGBUS, &previous, NULL) != 0;
}

/* ---- mappings ---- */

static tally_status refuse(size_t bytes, int error)
{
    return TALLY_FAIL(
        MEMORY,
        "cannot map %zu more bytes of data: %s; see ulimit -v and vm.max_map_count",
        bytes, strerror(error));
}

/* *at: where, or NULL for anywhere. */
static tally_status map(char **at, size_t bytes, int file)
{
    *at = mmap(*at, bytes, PROT_READ, MAP_SHARED | (*at ? MAP_FIXED : 0), file, 0);
    const int error = errno;

    close(file);
    if (*at == MAP_FAILED) return refuse(bytes, error);
    madvise(*at, bytes, MADV_RANDOM);
    return TALLY_OK;
}

tally_status store_map_file(tally_block_store *s, size_t unit, int file, size_t bytes,
                            store_restore_function *restore, char **at)
{
    mapping m = {NULL, bytes, s, unit, restore};

    TALLY_TRY(map(&m.at, bytes, file));
    pthread_mutex_lock(&lock);
    install();
    tally_strbuf_add(&mappings, &m, sizeof m);
    const tally_status status = tally_strbuf_status(&mappings);

    pthread_mutex_unlock(&lock);
    if (status)
        munmap(m.at, bytes);
    else
        *at = m.at;
    return status;
}

void store_unmap_files(const tally_block_store *s)
{
    size_t kept = 0;

    pthread_mutex_lock(&lock);
    mapping *m = mappings.at;

    for (size_t i = 0; i < mappings.n / sizeof *m; i++) {
        if (m[i].store == s)
            munmap(m[i].at, m[i].bytes);
        else
            m[kept++] = m[i];
    }
    mappings.n = kept * sizeof *m;
    if (!kept) {
        tally_strbuf_close(&mappings);
        uninstall();
    }
    pthread_mutex_unlock(&lock);
}

tally_status store_remap_file(char *at, size_t bytes, int file)
{
    return map(&at, bytes, file);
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
