/* relay.c — an all-gather in which each block crosses a slow link once.
 *
 * Between two ranks of a group, the sender's own block goes first, and then those that it
 * forwards, in the order of their origins.  They can thus share a tag. */

#include "comm/collective/relay.h"

#include "comm/collective/cost.h"
#include "comm/comm.h"
#include "comm/pieces.h"

#include <string.h>

const tally_nodes *tally_relay_groups(const tally_comm *c, size_t bytes, size_t buckets)
{
    const tally_network net = tally_network_of(c);

    if (!tally_cost_prefers_relays(&net, (double)bytes, buckets)) return NULL;
    return net.sites > 1 ? c->topology->sites : c->topology;
}

static bool share_group(const tally_nodes *groups, int a, int b)
{
    return groups->node[a] == groups->node[b];
}

/* The rank from which `to` gets the block of `origin`. */
static int source_of(const tally_nodes *groups, int origin, int to)
{
    if (!groups || share_group(groups, origin, to)) return origin;
    const int group = groups->node[to];
    const int relay =
        tally_nodes_rank(groups, group, origin % tally_nodes_width(groups, group));

    return relay == to ? origin : relay;
}

bool tally_relay_sends(const tally_nodes *groups, int origin, int from, int to)
{
    return origin != to && source_of(groups, origin, to) == from;
}

static size_t piece_for(const tally_relay *relay, int peer)
{
    const tally_comm *c = relay->task->comm;

    return share_group(relay->groups, c->rank, peer) ? 0 : tally_network_piece(c);
}

static tally_status receive_blocks(tally_relay *relay, const size_t *bytes,
                                   bool forwarded)
{
    tally_task *t = relay->task;

    for (int origin = 0; origin < t->comm->size; origin++) {
        const int from = source_of(relay->groups, origin, t->comm->rank);
        void *into;

        if (origin == t->comm->rank || (from != origin) != forwarded) continue;
        memcpy(&into, &relay->blocks[origin], sizeof into);
        t->requests[origin] = (tally_request){0};
        if (bytes[origin])
            TALLY_TRY(tally_irecv_pieces(t->comm, from, t->tag, into, bytes[origin],
                                         piece_for(relay, from), &t->requests[origin]));
    }
    return TALLY_OK;
}

static tally_status send_block(tally_relay *relay, int origin, size_t bytes)
{
    tally_task *t = relay->task;
    tally_comm *c = t->comm;

    for (int k = 1; bytes && k < c->size; k++) {
        const int to = (c->rank + k) % c->size;

        if (tally_relay_sends(relay->groups, origin, c->rank, to))
            TALLY_TRY(tally_isend_pieces(c, to, t->tag, relay->blocks[origin], bytes,
                                         piece_for(relay, to),
                                         &t->requests[relay->used++]));
    }
    return TALLY_OK;
}

tally_status tally_relay_start(tally_relay *relay, const void *const *blocks,
                               const size_t *bytes)
{
    const tally_comm *c = relay->task->comm;

    relay->blocks = blocks;
    relay->next = 0;
    relay->used = (size_t)c->size;
    TALLY_TRY(receive_blocks(relay, bytes, false));
    TALLY_TRY(receive_blocks(relay, bytes, true));
    return send_block(relay, c->rank, bytes[c->rank]);
}

tally_status tally_relay_advance(tally_relay *relay, bool *receiving, bool *sending)
{
    tally_task *t = relay->task;
    tally_comm *c = t->comm;
    const size_t size = (size_t)c->size;

    TALLY_TRY(tally_requests_test(c, t->requests, size, receiving));
    for (; relay->next < c->size; relay->next++) {
        const int origin = relay->next;

        if (share_group(relay->groups, origin, c->rank) ||
            source_of(relay->groups, origin, c->rank) != origin)
            continue;
        if (t->requests[origin].active) break;
        TALLY_TRY(send_block(relay, origin, t->requests[origin].bytes));
    }
    return tally_requests_test(c, t->requests + size, relay->used - size, sending);
}
