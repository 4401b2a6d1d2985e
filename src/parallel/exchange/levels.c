/* levels.c — the cost of any exchange in two levels. */

#include "parallel/exchange/levels.h"

#include "base/scalar.h"
#include "comm/two_level.h"

/* Summable messages take an all-reduce by default, and each rank compresses its whole vector. */
double exchange_coding_fraction(const char *spec, const char *codec,
                                const tally_network *net)
{
    const tally_codec_ops *ops =
        (const void *)tally_spec_member(&tally_codec_family, codec);
    const bool is_divided = exchange_wants_two_levels(spec) &&
                            two_level_applies(net->ranks, net->nodes) && !ops->summable;

    return is_divided ? 1.0 / tally_ranks_per_node(net) : 1;
}

tally_status exchange_cost_in_two_levels(exchange_cost_function *among_peers,
                                         const void *chosen, const exchange_job *job,
                                         exchange_cost *cost)
{
    const tally_network *net = job->network, peers = two_level_peer_network(net);
    const int slices = tally_ranks_per_node(net);
    exchange_job slice = *job;

    if (!two_level_applies(net->ranks, net->nodes))
        return among_peers(chosen, job, cost);
    slice.network = &peers;
    slice.values = tally_divide_up(job->values, (size_t)slices);
    TALLY_TRY(among_peers(chosen, &slice, cost));
    const tally_transfer host = two_level_host_cost(
        net, (double)(job->values * sizeof(tally_real)), job->buckets);

    cost->transfer = tally_transfer_add(cost->transfer, tally_transfer_scale(host, 2));
    cost->passes /= slices;
    return TALLY_OK;
}
