/* vote_route.c — who counts the votes, chosen by the predicted time.
 *
 * The sharded form sends the fewest bytes, and stays unless another saves time: one hop for
 * few words, groups between sites, on nodes that share a link, or among many ranks. */

#include "parallel/exchange/vote_route.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/collective/cost.h"
#include "kernels/bits/bits.h"

#include <math.h>

/* Each rank sends `up` bytes to each other subgroup of `inner` ranks in its group of `outer`, and
 * gets `down` back. */
static tally_transfer round_trip(const tally_network *net, int inner, int outer,
                                 double up, double down, size_t buckets)
{
    const double messages = ceil((double)outer / inner) - 1;

    return (tally_transfer){
        tally_hop_seconds(tally_hop_of(net, inner, outer, messages, up), buckets) +
            tally_hop_seconds(tally_hop_of(net, inner, outer, messages, down), buckets),
        messages * (up + down) * (double)buckets};
}

tally_transfer vote_route_cost(const tally_network *net, vote_route route,
                               vote_sizes sizes)
{
    const int n = net->ranks,
              width = route.groups ? (n + route.groups - 1) / route.groups : n;
    const double ballot = sizes.words * (double)sizes.up,
                 verdict = sizes.words * (double)sizes.down;
    const double counts =
        8 * sizes.words * (double)tally_bits_planes((uint64_t)width * sizes.up / 8);

    if (route.one_hop) return tally_cost_all_to_all(net, ballot, sizes.buckets);
    return tally_transfer_add(
        round_trip(net, 1, width, ballot / width, verdict / width, sizes.buckets),
        round_trip(net, width, n, counts / n, verdict / n, sizes.buckets));
}

vote_route vote_route_choose(const tally_network *net, vote_sizes sizes)
{
    const int n = net->ranks, candidates[] = {net->sites, net->nodes, (int)sqrt(n)};
    const vote_route sharded = {0};
    vote_route best = {.one_hop = true};
    double least = vote_route_cost(net, best, sizes).seconds;

    for (size_t i = 0; i < sizeof candidates / sizeof *candidates; i++) {
        const vote_route route = {.groups = candidates[i]};
        const double seconds = vote_route_cost(net, route, sizes).seconds;

        if (route.groups == 1 || route.groups == n || !(seconds < least)) continue;
        best = route;
        least = seconds;
    }
    return net->known &&
                   tally_cost_saves(least, vote_route_cost(net, sharded, sizes).seconds)
               ? best
               : sharded;
}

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
