/* two_level.c — the groups of ranks for a reduction in two levels. */

#include "comm/two_level.h"

#include "base/declaration.h"
#include "comm/comm.h"
#include "comm/nodes.h"

#include <stdlib.h>

tally_status two_level_hosts(tally_comm *c, const tally_nodes **hosts)
{
    *hosts = NULL;
    if (!two_level_applies(c->size, c->nodes) ||
        tally_provides(&c->ops->about, NULL, "virtual_ranks"))
        return TALLY_OK;
    TALLY_TRY(tally_comm_explore(c));
    *hosts = c->topology;
    return TALLY_OK;
}

tally_status two_level_open(two_level *l, tally_comm *c, bool is_wanted)
{
    *l = (two_level){.peers = tally_group_all(c)};
    l->host = (tally_group){.ranks = &c->rank, .size = 1, .owners = 1};
    const tally_nodes *t = NULL;

    if (is_wanted) TALLY_TRY(two_level_hosts(c, &t));
    if (!t) return TALLY_OK;
    const int host = t->node[c->rank], place = t->place[c->rank];

    l->peer_ranks = calloc((size_t)t->count, sizeof *l->peer_ranks);
    if (!l->peer_ranks) return TALLY_FAIL(MEMORY, "no memory for %d hosts", t->count);
    for (int h = 0; h < t->count; h++)
        l->peer_ranks[h] = tally_nodes_rank(t, h, place % t->least);
    l->host = (tally_group){t->ranks + t->first[host], tally_nodes_width(t, host),
                            place, t->least};
    l->peers = (tally_group){l->peer_ranks, t->count, host, t->count};
    return TALLY_OK;
}

void two_level_close(two_level *l)
{
    free(l->peer_ranks);
    *l = (two_level){0};
}

tally_span two_level_slice(const two_level *l, tally_span s)
{
    const tally_span slice = tally_sharded_shard(l->host.me, l->host.owners, s.count);

    return (tally_span){s.first + slice.first, slice.count};
}

/* The last group's first message waits for those of the other groups. */
tally_network two_level_peer_network(const tally_network *net)
{
    const int groups = tally_ranks_per_node(net);
    tally_network peers = *net;

    peers.ranks = net->nodes;
    for (int tier = TALLY_BETWEEN_NODES; tier < TALLY_TIERS; tier++) {
        tally_link_cost *link = &peers.link[tier];

        link->alpha += (groups - 1) * link->gap;
        link->beta *= groups;
        link->gap *= groups;
    }
    return peers;
}

tally_transfer two_level_host_cost(const tally_network *net, double bytes,
                                   size_t buckets)
{
    const tally_network host = tally_network_block(net, net->nodes);

    return tally_cost_all_to_all(&host, bytes / host.ranks, buckets);
}
