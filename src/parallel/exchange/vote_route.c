/* vote_route.c — who counts the votes, chosen by the predicted time.
 *
 * The sharded form sends the fewest bytes, and stays unless another saves time: one hop for
 * few words, groups between sites, on nodes that share a link, or among many ranks.  Where
 * the number of messages limits a link, fewer ranks of a node count, and the nodes add their
 * counts in several levels.  They also do so where long ballots would cross many uplinks. */

#include "parallel/exchange/vote_route.h"

#include "comm/collective/route/congestion.h"
#include "comm/two_level.h"
#include "kernels/bits/bits.h"

#include <math.h>

/* Each bucket needs a pair of tags in each level. */
enum { MAX_TAG_PAIRS = 1024 };

/* The blocks of groups that a level leaves of `blocks`, if `later` levels follow it. */
static int count_joined(int blocks, int later)
{
    int radix = 2;

    while (later > 0 && pow(radix, later + 1) < blocks)
        radix++;
    return later > 0 ? (blocks + radix - 1) / radix : 1;
}

/* ---- time and bytes ---- */

/* Blocks of `inner` ranks join to one of `outer`. */
typedef struct round_trip {
    int inner, outer;
    double up,
        down; /* bytes of a message to an owner, and of its answer; 0: there is none */
    double owners; /* as a share of the ranks */
} round_trip;

/* Fewer owners occupy the link of their node for less time. */
static tally_transfer cost_of(const tally_network *net, round_trip t, size_t buckets)
{
    const double messages = ceil((double)t.outer / t.inner) - 1;
    const double queued = messages * (t.inner > 1 ? t.owners : 1),
                 ways = t.down > 0 ? 2 : 1;

    return tally_transfer_of(
        tally_hop_seconds(tally_hop_of(net, t.inner, t.outer, queued, t.up), buckets) +
            (t.down > 0
                 ? tally_hop_seconds(
                       tally_hop_of(net, t.inner, t.outer, queued, t.down), buckets)
                 : 0),
        ways * messages * t.owners * (double)buckets, (t.up + t.down) / ways,
        tally_local_fraction(net, t.inner, t.outer));
}

/* The first rank of each host sends its ballot to rank 0, and has the link to itself.  That
 * costs as much as if all ranks of the host sent equal parts. */
static tally_transfer cost_among_first_ranks(const tally_network *net, vote_sizes sizes)
{
    const tally_network peers = two_level_peer_network(net);
    const double words = sizes.words * net->nodes / net->ranks;

    return tally_cost_rooted(&peers, words * (double)sizes.up,
                             words * (double)sizes.down, sizes.buckets);
}

tally_transfer vote_route_cost(const tally_network *net, vote_route route,
                               vote_sizes sizes)
{
    const int n = net->ranks,
              width = route.groups ? (n + route.groups - 1) / route.groups : n;
    const double counters = route.counters ? route.counters : width;
    double words = sizes.words / counters;
    round_trip t = {1, width, words * (double)sizes.up, words * (double)sizes.down,
                    counters / width};

    if (route.is_central && !route.groups)
        return tally_cost_rooted(net, sizes.words * (double)sizes.up,
                                 sizes.words * (double)sizes.down, sizes.buckets);
    if (route.one_hop && !route.groups)
        return tally_cost_all_to_all(net, sizes.words * (double)sizes.up,
                                     sizes.buckets);
    tally_transfer cost = cost_of(net, t, sizes.buckets);

    if (route.is_central)
        return tally_transfer_add(cost, cost_among_first_ranks(net, sizes));
    for (int later = route.middle_levels, blocks = route.groups; blocks > 1; later--) {
        const int joined = count_joined(blocks, later), owners = blocks / joined;

        if (!route.one_hop) words /= owners;
        t.inner = t.outer;
        t.outer = (n + joined - 1) / joined;
        const int voters = sizes.by_hosts ? (t.inner + width - 1) / width : t.inner;

        t.up = 8 * words * (double)tally_bits_planes((uint64_t)voters * sizes.up / 8);
        t.down = route.one_hop ? 0 : words * (double)sizes.down;
        cost = tally_transfer_add(cost, cost_of(net, t, sizes.buckets));
        blocks = joined;
    }
    return cost;
}

/* ---- the choice ---- */

typedef struct search {
    const tally_network *net;
    vote_sizes sizes;
    vote_route best;
    double seconds;
} search;

/* More hosts than this seldom share a switch.  Counts have several bits, so fewer hosts gain little by a level. */
enum { MAX_HOSTS_OF_ONE_LEVEL = 32 };

static double seconds_of(const search *s, vote_route route)
{
    const tally_network *net = s->net;
    const double bytes =
        s->sizes.words * (double)((s->sizes.up + s->sizes.down) * s->sizes.buckets);
    const bool joins_all_hosts =
        !route.groups || (route.groups == net->nodes && !route.middle_levels);

    if (joins_all_hosts && net->nodes > MAX_HOSTS_OF_ONE_LEVEL &&
        congestion_penalty(net, net->nodes, bytes) >
            4 * tally_network_slowest(net).alpha)
        return (double)INFINITY;
    return vote_route_cost(net, route, s->sizes).seconds;
}

static void keep_faster(search *s, vote_route route)
{
    const double seconds = seconds_of(s, route);

    if (!(seconds < s->seconds)) return;
    s->best = route;
    s->seconds = seconds;
}

static void search_within_nodes(search *s, bool one_hop, int middle_levels)
{
    const int nodes = s->net->nodes, width = tally_ranks_per_node(s->net);

    for (int counters = 0; counters < width; counters = counters ? 2 * counters : 1)
        keep_faster(s, (vote_route){one_hop, nodes, counters, middle_levels});
}

vote_route vote_route_choose(const tally_network *net, vote_sizes sizes)
{
    const int n = net->ranks, groups[] = {net->sites, (int)sqrt(n)};
    const vote_route sharded = {.groups = sizes.by_hosts ? net->nodes : 0};
    search s = {net, sizes, sharded, (double)INFINITY};

    if (!net->known) return sharded;
    if (sizes.by_hosts)
        search_within_nodes(&s, true, 0);
    else
        keep_faster(&s, (vote_route){.one_hop = true});
    for (size_t i = 0; i < sizeof groups / sizeof *groups; i++)
        if (!sizes.by_hosts && groups[i] > 1 && groups[i] < n)
            keep_faster(&s, (vote_route){.groups = groups[i]});
    for (int levels = 2; levels <= VOTE_MAX_LEVELS && net->nodes >> (levels - 1);
         levels++)
        if (levels == 2 || (size_t)levels * sizes.buckets <= MAX_TAG_PAIRS)
            search_within_nodes(&s, false, levels - 2);
    const double usual = seconds_of(&s, sharded);

    return isinf(usual) || tally_cost_saves(s.seconds, usual) ? s.best : sharded;
}

/* ---- the ranks of a route ---- */

tally_status vote_route_groups(const tally_comm *c, int count, tally_nodes **groups)
{
    const tally_nodes *like = c->topology;

    if (like && like->count != count) like = like->sites;
    if (like && like->count == count)
        return tally_nodes_open(groups, like->node, c->size);
    TALLY_SCOPED int *block = tally_allocate((size_t)c->size, sizeof *block);
    if (!block)
        return TALLY_FAIL(MEMORY, "no memory for the groups of %d ranks", c->size);
    for (int r = 0; r < c->size; r++)
        block[r] = (int)((int64_t)r * count / c->size);
    return tally_nodes_open(groups, block, c->size);
}

/* Where joined block j begins among the blocks. */
static int first_block(int j, int blocks, int joined)
{
    return (int)(((int64_t)j * blocks + joined - 1) / joined);
}

/* Owners at the same place of their blocks have the same words.  A level has as many owners as
 * its smallest block has members. */
vote_levels vote_route_levels(vote_route route, const tally_nodes *groups, int rank,
                              vote_totals totals, tally_arena *arena)
{
    int blocks = groups->count, block = groups->node[rank], earlier = 0;
    const int *members = groups->ranks;
    tally_group g = {.ranks = members + groups->first[block],
                     .size = tally_nodes_width(groups, block),
                     .me = groups->place[rank],
                     .owners = route.counters && route.counters < groups->least
                                   ? route.counters
                                   : groups->least};
    vote_levels levels = {route.middle_levels + 2, 1, {{g}}};

    for (int later = route.middle_levels; later >= 0 && g.me < g.owners; later--) {
        const int joined = count_joined(blocks, later),
                  own = (int)((int64_t)block * joined / blocks),
                  first = first_block(own, blocks, joined);
        int *peers = tally_arena_allocate(arena, (size_t)blocks, sizeof *peers);

        if (!peers) break;
        for (int b = 0; b < blocks; b++)
            peers[b] = members[g.me + (earlier ? first_block(b, earlier, blocks)
                                               : groups->first[b])];
        g = (tally_group){.ranks = peers + first,
                          .size = first_block(own + 1, blocks, joined) - first,
                          .me = block - first,
                          .owners = route.is_central ? 1
                                    : route.one_hop  ? 0
                                                     : blocks / joined};
        levels.at[levels.joined++] = (vote_level){g, tally_bits_planes(totals.group)};
        totals.group *= (uint64_t)first_block(1, blocks, joined);
        if (totals.group > totals.all) totals.group = totals.all;
        members = peers;
        earlier = blocks;
        blocks = joined;
        block = own;
    }
    return levels;
}
