/* near.c — gradients and weights through memory that a node shares.
 *
 *     worker     g[m] <- gradient at w[m]        server     w moved by g[m]
 *                note: it is there                          w[m] <- w, in the same pass
 *                                                           note: go on
 *
 * Each worker of a node has one gradient and one vector of weights in a window that the
 * servers of the node see as well: nothing is copied on the way to the server, and the
 * pass that moves the weights writes the reply.  The notes are messages, as between
 * nodes, and say whose turn it is: a worker's two vectors belong to the worker from a
 * reply to its next push, then to the servers.
 *
 * A worker that dies leaves its memory behind, and a gradient without a note is never
 * looked at.  Not under a virtual clock, which would have to be told what reading
 * another rank's memory costs. */

#include "train/server/near.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/transport/mpi/library.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

/* Numbers the workers of this node; returns how many there are, and 0 when it has no
 * server. */
static size_t number_workers(tally_near *n, const server_job *job)
{
    const tally_comm *c = job->comm;
    int workers = 0, servers = 0;

    for (int r = 0; r < c->size; r++) {
        bool here = n->host[r] == c->host;

        servers += here && r < job->servers;
        n->place[r] = here && r >= c->size - job->workers ? workers++ : -1;
    }
    return servers ? (size_t)workers : 0;
}

static tally_status share(tally_near *n, const server_job *job)
{
    size_t workers = number_workers(n, job);

    n->room = (job->f->layout.length + 63) / 64 * 64;
    if (workers == 0 || n->comm->node_size == 1) return TALLY_OK;
    return tally_share(n->comm, 2 * workers * n->room * sizeof(tally_real), &n->window);
}

static void warn(const server_job *job)
{
    const tally_observer *o = job->observer;
    char sentence[512];

    snprintf(sentence, sizeof sentence,
             "gradients and weights use messages instead of shared memory within the "
             "host: %s",
             tally_error_sentence());
    if (o->warned) o->warned(o->context, sentence);
}

/* All ranks of a node share, or none does. */
static tally_status agree(tally_near *n, const server_job *job, tally_status mine)
{
    tally_comm *c = n->comm;
    int bad = mine != TALLY_OK;
    TALLY_SCOPED int *all = NULL;

    const char *no_windows = tally_library_windows_warning();
    if (no_windows && c->rank == 0 && job->observer->warned)
        job->observer->warned(job->observer->context, no_windows);
    if (mine && c->node_rank == 0) warn(job);
    if (mine) tally_error_clear();
    TALLY_TRY(tally_gather_new(c, &bad, sizeof bad, &all));
    for (int r = 0; r < c->size; r++)
        if (n->host[r] == c->host) bad |= all[r];
    if (!bad) return TALLY_OK;
    tally_unshare(c, n->window);
    n->window = NULL;
    return TALLY_OK;
}

tally_status tally_near_open(tally_near *n, const server_job *job, bool wanted)
{
    tally_comm *c = job->comm;

    *n = (tally_near){.comm = c};
    if (!wanted || !c->ops->share || c->ops->spend || c->size == 1) return TALLY_OK;
    n->place = calloc((size_t)c->size, sizeof *n->place);
    TALLY_TRY(tally_agree(
        c,
        n->place ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for %d ranks", c->size)));
    TALLY_TRY(tally_gather_new(c, &c->host, sizeof c->host, &n->host));
    return agree(n, job, share(n, job));
}

void tally_near_close(tally_near *n)
{
    if (n->window) tally_unshare(n->comm, n->window);
    free(n->place);
    free(n->host);
    *n = (tally_near){0};
}

static tally_real *vector(const tally_near *n, int rank, size_t which)
{
    if (!n->window || n->place[rank] < 0) return NULL;
    return (tally_real *)n->window->base +
           (2 * (size_t)n->place[rank] + which) * n->room;
}

tally_real *tally_near_gradient(const tally_near *n, int rank)
{
    return vector(n, rank, 0);
}

tally_real *tally_near_weights(const tally_near *n, int rank)
{
    return vector(n, rank, 1);
}

bool tally_near_sees(const tally_near *n, int rank)
{
    return n->window && n->host[rank] == n->comm->host;
}

void tally_near_tell(void)
{
    atomic_thread_fence(memory_order_seq_cst);
}

void tally_near_hear(void)
{
    atomic_thread_fence(memory_order_seq_cst);
}
