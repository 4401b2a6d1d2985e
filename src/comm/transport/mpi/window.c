/* window.c — memory that the ranks of a node share, as MPI shared windows. */

#include "comm/transport/mpi/library.h"
#include "comm/transport/mpi/mpi.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

typedef struct mpi_window {
    tally_window outer; /* whose `inner` this is */
    MPI_Win window;
    bool unused; /* by this rank */
    struct mpi_window *next;
} mpi_window;

static void free_window(mpi_window **at)
{
    mpi_window *window = *at;

    *at = window->next;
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
 * mapped, so every rank skips the same number of bytes. */
static tally_status open_window(tally_comm *c, MPI_Win *window, tally_window *w)
{
    mpi_state *s = c->inner;
    MPI_Aint bytes = c->node_rank == 0 ? (MPI_Aint)(w->bytes + 64) : 0;
    unsigned char *base;
    char path[TALLY_SHARED_MOST];
    bool fits = true;
    int unit;
    int code = free_unused(s);

    if (code == MPI_SUCCESS) code = check_space(s, c->node_rank == 0, bytes, &fits);
    if (!fits) {
        c->cramped = true;
        return TALLY_FAIL(
            MEMORY,
            "%s has no room for %zu bytes of shared memory: enlarge it (mount -o "
            "remount,size=2g %s; for a container, --shm-size=2g)",
            tally_library_shared(path), w->bytes, path);
    }
    if (code == MPI_SUCCESS)
        code = MPI_Win_allocate_shared(bytes, 1, MPI_INFO_NULL, s->node, &base, window);
    if (code == MPI_SUCCESS)
        code = MPI_Win_shared_query(*window, 0, &bytes, &unit, &base);
    if (code != MPI_SUCCESS)
        return mpi_failed(code, "allocating shared memory on this node");
    w->base = base + (64 - (uintptr_t)base % 64) % 64;
    if (c->node_rank == 0) memset(w->base, 0, w->bytes);
    code = MPI_Barrier(s->node);
    if (code != MPI_SUCCESS)
        return mpi_failed(code, "allocating shared memory on this node");
    return TALLY_OK;
}

tally_status mpi_share(tally_comm *c, size_t bytes, tally_window **w)
{
    mpi_state *s = c->inner;
    mpi_window *made = calloc(1, sizeof *made);

    if (!made) return TALLY_FAIL(MEMORY, "no memory for a window");
    made->outer = (tally_window){.bytes = bytes, .inner = made};
    tally_status status = open_window(c, &made->window, &made->outer);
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
