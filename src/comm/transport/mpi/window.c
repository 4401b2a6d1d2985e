/* window.c — memory that the ranks of a node share.
 *
 * It is an MPI shared window.  Some configurations have none, such as Open MPI with
 * osc=ucx; the ranks then map a file in the folder for shared memory themselves.  So they do
 * for large windows, which must be aligned to get huge pages, and in a job that survives ranks:
 * there Open MPI 5 warns of any window, and no parameter turns that off.  A program's
 * communicator maps files too, since MPI_Finalize would unmap a window that is still in use. */

#include "base/scalar.h"
#include "base/status.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/library.h"
#include "comm/transport/mpi/mpi.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { ALIGNMENT = 64, HUGE_PAGE = 2 << 20 };

#ifndef MADV_COLLAPSE
#    define MADV_COLLAPSE 25 /* Linux 6.1 */
#endif

typedef struct mpi_window {
    tally_window outer; /* whose `inner` this is */
    MPI_Win window;
    bool mapped; /* from a file, in place of `window` */
    bool unused; /* by this rank */
    struct mpi_window *next;
} mpi_window;

static bool is_large(const mpi_window *w)
{
    return w->outer.bytes >= HUGE_PAGE / 2;
}

static size_t file_bytes(const mpi_window *w)
{
    return is_large(w) ? tally_round_up(w->outer.bytes, HUGE_PAGE)
                       : w->outer.bytes + ALIGNMENT;
}

static void free_window(mpi_window **at)
{
    mpi_window *window = *at;

    *at = window->next;
    if (window->mapped)
        munmap(window->outer.base, file_bytes(window));
    else if (!mpi_has_ended())
        MPI_Win_free(&window->window);
    free(window);
}

/* MPI_Win_free is collective, but unshare must not wait for ranks that may be dead.  So
 * an unshared window is freed at the next share, or when the communicator closes.  Only
 * the newest 64 are considered each time. */
static int free_unused(mpi_state *s)
{
    uint64_t unused = 0;
    int i = 0;

    for (const mpi_window *w = s->windows; w && i < 64; w = w->next, i++)
        unused |= (uint64_t)w->unused << i;
    int code = MPI_Allreduce(MPI_IN_PLACE, &unused, 1, MPI_UINT64_T, MPI_BAND, s->node);
    if (code != MPI_SUCCESS) return code;
    for (mpi_window **at = &s->windows; *at; unused >>= 1) {
        if (unused & 1)
            free_window(at);
        else
            at = &(*at)->next;
    }
    return MPI_SUCCESS;
}

/* Tells all ranks of the node whether its first rank sees enough free space.  Without
 * space, Open MPI's first rank fails and leaves the others waiting, or a write to the
 * memory kills the process. */
static int check_space(const mpi_state *s, bool first, MPI_Aint bytes, bool *fits)
{
    char path[TALLY_SHARED_MOST];
    struct statvfs folder;
    int enough = 1;

    tally_library_shared(path);
    if (first && statvfs(path, &folder) == 0)
        enough = (double)bytes < (double)folder.f_bavail * (double)folder.f_frsize;
    int code = MPI_Bcast(&enough, 1, MPI_INT, 0, s->node);
    *fits = enough != 0;
    return code;
}

/* The node's first rank allocates all of it, with slack for alignment.  Whole pages are
 * mapped, so every rank skips the same number of bytes.  w->outer.base stays NULL on all
 * ranks if one has no window; the others' windows cannot be freed then. */
static int allocate_window(const mpi_state *s, mpi_window *w)
{
    bool first = s->outer.node_rank == 0;
    MPI_Aint bytes = first ? (MPI_Aint)(w->outer.bytes + ALIGNMENT) : 0;
    unsigned char *base = NULL;
    int unit;
    int works = MPI_Win_allocate_shared(bytes, 1, MPI_INFO_NULL, s->node, (void *)&base,
                                        &w->window) == MPI_SUCCESS &&
                MPI_Win_set_errhandler(w->window, MPI_ERRORS_RETURN) == MPI_SUCCESS &&
                MPI_Win_shared_query(w->window, 0, &bytes, &unit, (void *)&base) ==
                    MPI_SUCCESS &&
                base != NULL;

    if (works) base += (ALIGNMENT - (uintptr_t)base % ALIGNMENT) % ALIGNMENT;
    if (works && first) memset(base, 0, w->outer.bytes);
    int code = MPI_Allreduce(MPI_IN_PLACE, &works, 1, MPI_INT, MPI_LAND, s->node);
    if (code == MPI_SUCCESS && works) w->outer.base = base;
    return code;
}

/* bytes: a multiple of HUGE_PAGE. */
static void *map_aligned(int file, size_t bytes)
{
    char *range =
        mmap(NULL, bytes + HUGE_PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (range == MAP_FAILED) return MAP_FAILED;
    const size_t skipped = -(uintptr_t)range % HUGE_PAGE;
    void *base = mmap(range + skipped, bytes, PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_FIXED, file, 0);

    if (skipped) munmap(range, skipped);
    munmap(range + skipped + bytes, HUGE_PAGE - skipped);
    if (base == MAP_FAILED) munmap(range + skipped, bytes);
    return base;
}

/* Maps a file that the node's first rank creates.  *error: 0, or an errno of any rank. */
static int map_file(const mpi_state *s, mpi_window *w, int *error)
{
    char folder[TALLY_SHARED_MOST], path[TALLY_SHARED_MOST + 16];
    size_t bytes = file_bytes(w);
    bool first = s->outer.node_rank == 0;
    void *base = MAP_FAILED;
    int file = -1;

    snprintf(path, sizeof path, "%s/tally-XXXXXX", tally_library_shared(folder));
    *error = 0;
    if (first) {
        file = mkostemp(path, O_CLOEXEC);
        *error = file < 0 ? errno : posix_fallocate(file, 0, (off_t)bytes);
    }
    int code = MPI_Bcast(path, (int)sizeof path, MPI_CHAR, 0, s->node);
    if (code == MPI_SUCCESS && !*error) {
        if (!first) file = open(path, O_RDWR | O_CLOEXEC);
        if (file >= 0)
            base = is_large(w)
                       ? map_aligned(file, bytes)
                       : mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        if (base == MAP_FAILED)
            *error = errno;
        else if (first && is_large(w))
            (void)madvise(memset(base, 0, bytes), bytes, MADV_COLLAPSE);
    }
    if (code == MPI_SUCCESS)
        code = MPI_Allreduce(MPI_IN_PLACE, error, 1, MPI_INT, MPI_MAX, s->node);
    if (first && file >= 0) unlink(path);
    if (file >= 0) close(file);
    w->mapped = code == MPI_SUCCESS && !*error;
    if (w->mapped)
        w->outer.base = base;
    else if (base != MAP_FAILED)
        munmap(base, bytes);
    return code;
}

/* Sets c->cramped on all ranks of the node if they cannot have the memory. */
static tally_status open_window(tally_comm *c, mpi_window *w)
{
    mpi_state *s = c->inner;
    size_t bytes = w->outer.bytes;
    char path[TALLY_SHARED_MOST];
    const bool prefers_file =
        is_large(w) || s->may_outlive_mpi || tally_launcher_survives(getenv);
    bool fits = true;
    int error = 0;
    int code = free_unused(s);

    if (code == MPI_SUCCESS)
        code = check_space(s, c->node_rank == 0, (MPI_Aint)file_bytes(w), &fits);
    if (code == MPI_SUCCESS && fits && prefers_file) code = map_file(s, w, &error);
    if (error == ENOSPC) fits = false; /* another communicator has taken the space */
    if (code == MPI_SUCCESS && fits && !w->outer.base) code = allocate_window(s, w);
    if (code == MPI_SUCCESS && fits && !w->outer.base) code = map_file(s, w, &error);
    if (code != MPI_SUCCESS)
        return mpi_failed(code, "allocating shared memory on this host");
    if (w->mapped && !prefers_file) tally_library_note_no_windows();
    if (w->outer.base) return TALLY_OK;
    c->cramped = true;
    tally_library_shared(path);
    if (fits)
        return TALLY_FAIL(MEMORY, "cannot map %zu bytes of shared memory in %s: %s",
                          bytes, path, strerror(error));
    return TALLY_FAIL_BECAUSE(
        MEMORY, NAMED_LIMIT,
        "%s has no room for %zu bytes of shared memory: enlarge it (mount "
        "-o remount,size=2g %s; for a container, --shm-size=2g)",
        path, bytes, path);
}

tally_status mpi_share(tally_comm *c, size_t bytes, tally_window **w)
{
    mpi_state *s = c->inner;

    TALLY_TRY(mpi_check_running());
    mpi_window *made = calloc(1, sizeof *made);

    if (!made) return TALLY_FAIL(MEMORY, "no memory for a window");
    made->outer = (tally_window){.bytes = bytes, .inner = made};
    tally_status status = open_window(c, made);
    if (status) {
        free(made);
        return status;
    }
    made->next = s->windows;
    s->windows = made;
    *w = &made->outer;
    return TALLY_OK;
}

void mpi_unshare(tally_comm *c, tally_window *w)
{
    mpi_window *inner = w->inner;

    (void)c;
    inner->unused = true;
}

void mpi_windows_free(mpi_state *s)
{
    while (s->windows)
        free_window(&s->windows);
}
