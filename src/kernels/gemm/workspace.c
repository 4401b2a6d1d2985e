/* workspace.c — a lock-free list of buffers that only grows. */

#include "kernels/gemm/workspace.h"

#include "tally/layout.h"

#include <stdatomic.h>

typedef struct workspace {
    struct workspace *next;
    size_t bytes;
    atomic_bool busy;
    alignas(64) char buffer[];
} workspace;

static _Atomic(workspace *) workspaces;

/* A thread first tries the buffer that it had last, which is still in its caches. */
static thread_local workspace *previous;

static bool take(workspace *w, size_t bytes)
{
    bool idle = false;

    if (w->bytes < bytes || atomic_load_explicit(&w->busy, memory_order_relaxed) ||
        !atomic_compare_exchange_strong(&w->busy, &idle, true))
        return false;
    previous = w;
    return true;
}

void *tally_gemm_workspace_acquire(size_t bytes)
{
    if (previous && take(previous, bytes)) return previous->buffer;
    for (workspace *w = atomic_load(&workspaces); w; w = w->next)
        if (take(w, bytes)) return w->buffer;
    workspace *w = tally_allocate(sizeof *w + bytes, 1);

    if (!w) return NULL;
    w->bytes = bytes;
    atomic_init(&w->busy, true);
    w->next = atomic_load(&workspaces);
    while (!atomic_compare_exchange_weak(&workspaces, &w->next, w))
        continue;
    return w->buffer;
}

void tally_gemm_workspace_release(void *buffer)
{
    workspace *w = (void *)((char *)buffer - offsetof(workspace, buffer));

    atomic_store(&w->busy, false);
}
