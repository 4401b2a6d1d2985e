/* host_weights.c — the processes of a host hold one copy of the weights, and each updates a part.
 *
 *     every rank    computes its gradient at w, and agrees on the step: w is not being read
 *     rank r of m   w[part r] <- optimizer(w[part r], g[part r]), in each bucket
 *     every rank    waits for the others
 *
 * The bits are those of separate replicas.  Unlike with --zero nothing is sent, and every rank
 * sees the whole state, so checkpoints stay as they are.  Each NUMA node has its own copy. */

#include "train/common/learner/host_weights.h"

#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/tags.h"
#include "comm/transport/mpi/library.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { MAX_NUMA_NODES = 64, WORD = 64 /* values; parts begin at a word of signs */ };

typedef struct vector {
    tally_real **at;      /* its owner's pointer */
    tally_window *window; /* NULL: it is private */
} vector;

struct host_weights {
    const tally_exchange *exchange;
    tally_rule *rule;
    tally_comm *group;
    int *ranks; /* of the group, in the exchange's communicator */
    size_t count;
    vector vectors[]; /* the weights, then the state */
};

static size_t vector_bytes(const host_weights *h)
{
    return h->rule->layout->length * sizeof(tally_real);
}

/* MPI's own segments grow on demand, and a process that finds no space for them is killed. */
static bool has_space(const host_weights *h)
{
    const double needed = (double)h->count * (double)vector_bytes(h);
    char path[TALLY_SHARED_MOST];
    struct statvfs folder;

    return statvfs(tally_library_shared(path), &folder) == 0 &&
           access(path, W_OK) == 0 &&
           2 * needed < (double)folder.f_bavail * (double)folder.f_frsize;
}

static tally_status open_group(host_weights *h)
{
    tally_comm *c = h->exchange->comm;
    unsigned numa_node = 0;

    (void)syscall(SYS_getcpu, NULL, &numa_node, NULL);
    const int color = has_space(h) ? c->size + c->host * MAX_NUMA_NODES +
                                         (int)(numa_node % MAX_NUMA_NODES)
                                   : c->rank;

    TALLY_TRY(comm_gather_all(c, &color, sizeof color, h->ranks));
    for (int r = 0, n = 0; r < c->size; r++)
        if (h->ranks[r] == color) h->ranks[n++] = r;
    return tally_comm_split(c, color, c->rank, &h->group);
}

static tally_status share(host_weights *h, vector *v)
{
    TALLY_TRY(tally_share(h->group, vector_bytes(h), &v->window));
    if (h->group->rank == 0) memcpy(v->window->base, *v->at, vector_bytes(h));
    free(*v->at);
    *v->at = v->window->base;
    return TALLY_OK;
}

static tally_status make_private(host_weights *h)
{
    for (vector *v = h->vectors; v < h->vectors + h->count && v->window; v++) {
        tally_real *own = tally_allocate(vector_bytes(h), 1);

        if (!own)
            return TALLY_FAIL(MEMORY, "no memory for %zu weights",
                              h->rule->layout->length);
        *v->at = memcpy(own, *v->at, vector_bytes(h));
        tally_unshare(h->group, v->window);
        v->window = NULL;
    }
    return TALLY_OK;
}

/* One vector at a time, so that only one exists twice. */
static tally_status share_all(host_weights *h)
{
    tally_status status = TALLY_OK;

    assert(h->group);
    for (size_t i = 0; i < h->count && !status && h->group->size > 1; i++)
        status = share(h, &h->vectors[i]);
    if (status && !h->group->cramped) return status;
    TALLY_TRY(host_weights_wait(h));
    if (!status) return TALLY_OK;
    tally_error_clear();
    return make_private(h);
}

static host_weights *allocate(const tally_exchange *x, tally_rule *rule, tally_real **w)
{
    tally_state *state = &rule->state;
    host_weights *h = calloc(1, sizeof *h + (state->count + 1) * sizeof *h->vectors);

    if (!h) return NULL;
    *h = (host_weights){x, rule,
                        .ranks = calloc((size_t)x->comm->size, sizeof *h->ranks)};
    h->vectors[h->count++].at = w;
    for (size_t i = 0; i < state->count; i++)
        if (state->slots[i].sharing == TALLY_SHARED &&
            state->slots[i].extent == TALLY_EACH_WEIGHT)
            h->vectors[h->count++].at = (tally_real **)&state->at[i];
    return h;
}

tally_status host_weights_open(host_weights **opened, const tally_exchange *x,
                               tally_rule *rule, tally_real **w)
{
    host_weights *h = *opened = allocate(x, rule, w);

    if (!h || !h->ranks)
        return tally_agree(x->comm,
                           TALLY_FAIL(MEMORY, "no memory to share the weights"));
    TALLY_TRY(tally_agree(x->comm, TALLY_OK));
    TALLY_TRY(open_group(h));
    TALLY_TRY(tally_agree(x->comm, share_all(h)));
    if (h->vectors[0].window) return TALLY_OK;
    host_weights_close(h);
    *opened = NULL;
    return TALLY_OK;
}

void host_weights_close(host_weights *h)
{
    if (!h) return;
    for (vector *v = h->vectors; v < h->vectors + h->count; v++) {
        if (v->window) *v->at = NULL;
        tally_unshare(h->group, v->window);
    }
    tally_comm_close(h->group);
    free(h->ranks);
    free(h);
}

/* On one host this is nearly the part whose sum the rank has computed. */
tally_status host_weights_apply(const host_weights *h, const scaled_update *u,
                                tally_span s)
{
    for (size_t k = h->exchange->plan_count; k-- > 0;) {
        const tally_span bucket = h->exchange->plan[k];

        if (bucket.first >= s.first + s.count) continue;
        const tally_span words = tally_sharded_shard(
            h->group->rank, h->group->size, tally_divide_up(bucket.count, WORD));
        const size_t first = tally_max(bucket.first + WORD * words.first, s.first);
        const size_t end = tally_min(bucket.first + WORD * (words.first + words.count),
                                     s.first + s.count);

        if (first < end) TALLY_TRY(fused_apply(u, (tally_span){first, end - first}));
        if (bucket.first <= s.first) break;
    }
    return TALLY_OK;
}

/* By messages, since all ranks of a job must count the same collectives.  They also order
 * the accesses to the weights. */
tally_status host_weights_wait(const host_weights *h)
{
    const int tag = HOST_WEIGHTS_TAG;
    tally_comm *c = h->exchange->comm;

    if (h->group->rank > 0) {
        TALLY_TRY(tally_send(c, h->ranks[0], tag, NULL, 0));
        TALLY_TRY(tally_receive(c, h->ranks[0], tag, NULL, 0));
    } else {
        for (int i = 1; i < h->group->size; i++)
            TALLY_TRY(tally_receive(c, h->ranks[i], tag, NULL, 0));
        for (int i = 1; i < h->group->size; i++)
            TALLY_TRY(tally_send(c, h->ranks[i], tag, NULL, 0));
    }
    return TALLY_OK;
}
