/* local.c — communicators, shared memory and threads of ranks that share a process. */

#include "comm/transport/local.h"

#include "base/system/thread.h"

#include <stdlib.h>

/* ---- communicators ---- */

static int host_of(const tally_comm *c, int rank)
{
    return c->ops->host_of ? c->ops->host_of(c, rank) : 0;
}

static bool is_first_on_host(const tally_comm *c, int rank)
{
    int earlier = rank - 1;

    while (earlier >= 0 && host_of(c, earlier) != host_of(c, rank))
        earlier--;
    return earlier < 0;
}

/* Fills in the host, the number of nodes, and this rank's position on its node.  Takes
 * linear time if the hosts ascend. */
static void set_topology(tally_comm *c)
{
    c->host = host_of(c, c->rank);
    for (int r = 0, highest = -1; r < c->size; r++) {
        const int host = host_of(c, r);

        c->nodes += host > highest || is_first_on_host(c, r);
        if (host > highest) highest = host;
        c->node_rank += host == c->host && r < c->rank;
        c->node_size += host == c->host;
    }
}

tally_status tally_local_open(const tally_comm *like, void *transport,
                              const int *members, int context, tally_comm **c)
{
    tally_local_comm *s = calloc(1, sizeof *s + (size_t)like->size * sizeof *members);

    if (!s) return TALLY_FAIL(MEMORY, "no memory for a comm of %d ranks", like->size);
    s->comm = (tally_comm){.ops = like->ops,
                           .options = like->options,
                           .rank = like->rank,
                           .size = like->size,
                           .inner = s};
    for (int r = 0; r < like->size; r++)
        s->members[r] = members ? members[r] : r;
    s->transport = transport;
    s->me = s->members[like->rank];
    s->context = context;
    set_topology(&s->comm);
    *c = &s->comm;
    return TALLY_OK;
}

void tally_local_close(tally_comm *c)
{
    free(c->inner);
}

tally_status tally_local_run(const tally_comm *job, void *transport, tally_body body,
                             void *context)
{
    tally_comm *c = NULL;
    tally_status status = tally_local_open(job, transport, NULL, 0, &c);

    if (!c) return status;
    status = body(c, context);
    tally_local_close(c);
    return status;
}

/* ---- memory that a node shares ---- */

typedef struct shared_window {
    tally_window window; /* window.inner points here */
    int users;
} shared_window;

tally_status tally_local_window(tally_comm *c, size_t bytes, tally_window **w)
{
    shared_window *made = calloc(1, sizeof *made);
    void *base = made ? tally_allocate(bytes, 1) : NULL;

    if (!base) {
        free(made);
        return TALLY_FAIL(MEMORY, "no memory for a window of %zu bytes", bytes);
    }
    *made = (shared_window){
        .window = {base, bytes, made},
          .users = c->node_size
    };
    *w = &made->window;
    return TALLY_OK;
}

/* Sends no message, so it works after a failure too. */
void tally_local_unshare(tally_comm *c, tally_window *w)
{
    shared_window *shared = w->inner;

    (void)c;
    if (--shared->users > 0) return;
    free(w->base);
    free(shared);
}

/* ---- threads ---- */

int tally_rank_thread_start(pthread_t *thread, void *(*body)(void *), void *context)
{
    pthread_attr_t attributes;

    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, (size_t)8 << 20); /* address space only */
    int error = tally_thread_start(thread, &attributes, body, context);

    pthread_attr_destroy(&attributes);
    return error;
}

void tally_rank_failure_add(tally_rank_failure *f, int rank, tally_status status)
{
    const bool is_cause = status != TALLY_ABORTED,
               has_cause = f->status != TALLY_ABORTED;

    if (!status || (f->status && (is_cause == has_cause ? rank > f->rank : has_cause)))
        return;
    f->status = status;
    f->rank = rank;
    tally_error_save(&f->error);
}

tally_status tally_rank_failure_raise(const tally_rank_failure *f)
{
    if (f->status) tally_error_restore(&f->error);
    return f->status;
}
