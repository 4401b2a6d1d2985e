/* messages.c — exchanges one message with each neighbor.
 *
 *     v_i <- W_ii v_i + sum over j of W_ij v_j        j: the in-neighbors of i in this step
 *
 * Messages are added in rank order, so the bits are reproducible.  Those between two
 * ranks arrive in order, so a neighbor may be one step ahead. */

#include "train/other/local/gossip/messages.h"

#include "base/scalar.h"
#include "comm/tags.h"

/* Their number is the same in every step. */
static void find_neighbors(gossip_messages *p, uint64_t step)
{
    const int me = p->comm->rank;

    p->count = 0;
    p->own = (tally_real)p->weigh(p->graph, step, me, me);
    for (int from = 0; from < p->comm->size; from++) {
        if (!gossip_graph_joins(p->graph, step, me, from)) continue;
        p->from[p->count] = from;
        p->weight[p->count++] = (tally_real)p->weigh(p->graph, step, me, from);
    }
}

tally_status gossip_messages_open(gossip_messages *p, tally_arena *a, tally_comm *comm,
                                  const gossip_graph *graph, gossip_weigher weigh,
                                  size_t most)
{
    size_t n = (size_t)comm->size;

    *p = (gossip_messages){.comm = comm,
                           .graph = graph,
                           .weigh = weigh,
                           .most = most,
                           .stride = tally_round_up(most, 64)};
    p->from = tally_arena_allocate(a, n, sizeof *p->from);
    p->weight = tally_arena_allocate(a, n, sizeof *p->weight);
    p->bytes = tally_arena_allocate(a, n, sizeof *p->bytes);
    p->requests = tally_arena_allocate(a, 2 * n, sizeof *p->requests);
    TALLY_TRY(tally_arena_check(a, "%zu neighbors", n));
    find_neighbors(p, 0);
    p->inbox = tally_arena_allocate(a, p->count, p->stride);
    return tally_arena_check(a, "the weights of %zu neighbors", p->count);
}

tally_status gossip_messages_start(gossip_messages *p, uint64_t step,
                                   const void *message, size_t bytes)
{
    const int tag = MIX_TAG;
    tally_request *next = p->requests;
    tally_comm *c = p->comm;

    if (!gossip_graph_is_fixed(p->graph)) find_neighbors(p, step);
    for (size_t k = 0; k < p->count; k++)
        TALLY_TRY(
            tally_irecv(c, p->from[k], tag, p->inbox + k * p->stride, p->most, next++));
    for (int to = 0; to < c->size; to++)
        if (gossip_graph_joins(p->graph, step, to, c->rank))
            TALLY_TRY(tally_isend(c, to, tag, message, bytes, next++));
    p->under_way = true;
    return TALLY_OK;
}

tally_status gossip_messages_wait(gossip_messages *p)
{
    for (size_t i = 0; i < 2 * (size_t)p->comm->size; i++) {
        tally_note note = {0};

        if (!p->requests[i].active) continue;
        TALLY_TRY(tally_wait(p->comm, &p->requests[i], &note));
        if (i < p->count) p->bytes[i] = note.bytes;
    }
    p->under_way = false;
    return TALLY_OK;
}

const void *gossip_messages_from(const gossip_messages *p, size_t k)
{
    return p->inbox + k * p->stride;
}

void gossip_messages_add(const gossip_messages *p, tally_real *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        v[i] *= p->own;
    for (size_t k = 0; k < p->count; k++) {
        const tally_real *other = gossip_messages_from(p, k), weight = p->weight[k];

        for (size_t i = 0; i < n; i++)
            v[i] += weight * other[i];
    }
}

tally_status gossip_messages_mix(gossip_messages *p, uint64_t step, tally_real *v,
                                 size_t n)
{
    TALLY_TRY(gossip_messages_start(p, step, v, n * sizeof *v));
    TALLY_TRY(gossip_messages_wait(p));
    gossip_messages_add(p, v, n);
    return TALLY_OK;
}
