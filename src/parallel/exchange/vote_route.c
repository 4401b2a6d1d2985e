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

/* A message from each rank to each other subgroup of `inner` ranks in its group of `outer`. */
static double hop_seconds(const tally_network *net, int inner, int outer, double bytes,
                          size_t buckets)
{
    const double messages = ceil((double)outer / inner) - 1;

    return tally_hop_seconds(tally_hop_of(net, inner, outer, messages, bytes), buckets);
}

vote_route vote_route_choose(const tally_network *net, double words, size_t up,
                             size_t down, size_t buckets)
{
    const int n = net->ranks, candidates[] = {net->sites, net->nodes, (int)sqrt(n)};
    const double ballot = words * (double)up, verdict = words * (double)down;
    const vote_route sharded = {.seconds =
                                    hop_seconds(net, 1, n, ballot / n, buckets) +
                                    hop_seconds(net, 1, n, verdict / n, buckets)};
    vote_route best = {.one_hop = true,
                       .seconds = hop_seconds(net, 1, n, ballot, buckets)};

    for (size_t i = 0; i < sizeof candidates / sizeof *candidates; i++) {
        const int groups = candidates[i], width = (n + groups - 1) / groups;
        const double counts =
            8 * words * (double)tally_bits_planes((uint64_t)width * up / 8);

        if (groups == 1 || groups == n) continue;
        const double seconds = hop_seconds(net, 1, width, ballot / width, buckets) +
                               hop_seconds(net, width, n, counts / n, buckets) +
                               hop_seconds(net, width, n, verdict / n, buckets) +
                               hop_seconds(net, 1, width, verdict / width, buckets);

        if (seconds < best.seconds)
            best = (vote_route){.groups = groups, .seconds = seconds};
    }
    return net->known && tally_cost_saves(best.seconds, sharded.seconds) ? best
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

double tally_cost_vote(const tally_network *net, size_t values, size_t buckets)
{
    return vote_route_choose(net, (double)tally_bits_words(values), 8, 8, buckets)
        .seconds;
}
