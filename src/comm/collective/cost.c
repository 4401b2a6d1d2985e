/* cost.c — time and bytes of collectives, and the choices that follow from them.
 *
 *     k messages of B bytes from each rank      alpha + k B beta + (k - 1) gap
 *
 * Ranks that share a link multiply its beta and gap.  Messages to other sites or racks also
 * occupy the link of their site or rack, and the slowest link counts. */

#include "comm/collective/cost.h"

#include "comm/collective/route/congestion.h"

#include <math.h>

static int divide_up(int a, int b)
{
    return b > 1 ? (a + b - 1) / b : a;
}

int tally_ranks_per_node(const tally_network *net)
{
    return divide_up(net->ranks, net->nodes);
}

int tally_ranks_per_site(const tally_network *net)
{
    return divide_up(net->ranks, net->sites);
}

tally_link_cost tally_link_at(const tally_network *net, int distance)
{
    if (net->sites > 1 && distance >= tally_ranks_per_site(net))
        return net->link[TALLY_BETWEEN_SITES];
    return net->link[net->nodes > 1 && distance >= tally_ranks_per_node(net)
                         ? TALLY_BETWEEN_NODES
                         : TALLY_WITHIN_NODE];
}

tally_link_cost tally_link_shared_at(const tally_network *net, int distance)
{
    const int node = tally_ranks_per_node(net);
    tally_link_cost link = tally_link_at(net, distance);

    if (net->nodes > 1 && distance >= node) link.beta *= node;
    if (net->nodes > net->racks.nodes && distance >= node * net->racks.nodes)
        link.beta = fmax(link.beta, node * net->racks.nodes * net->racks.beta);
    return link;
}

tally_network tally_network_block(const tally_network *net, int count)
{
    tally_network block = *net;

    block.ranks = divide_up(net->ranks, count);
    block.nodes = divide_up(net->nodes, count);
    block.sites = divide_up(net->sites, count);
    return block;
}

/* The share of a rank's peers that lie outside its block of `unit` ranks. */
static double share_beyond(int inner, int outer, int unit)
{
    return fmax(outer - fmax(inner, unit), 0) / (outer - inner);
}

double tally_local_fraction(const tally_network *net, int inner, int outer)
{
    return outer > inner ? 1 - share_beyond(inner, outer, tally_ranks_per_node(net))
                         : 1;
}

double tally_local_fraction_at(const tally_network *net, int distance, int block)
{
    const int node = tally_ranks_per_node(net);

    return net->nodes == 1 || node % block == 0 ? 1
                                                : fmax(1 - (double)distance / node, 0);
}

tally_hop tally_hop_of(const tally_network *net, int inner, int outer, double messages,
                       double bytes)
{
    if (outer <= inner) return (tally_hop){0};
    const int node = tally_ranks_per_node(net), site = tally_ranks_per_site(net);
    const tally_link_cost near = net->link[TALLY_WITHIN_NODE],
                          far = net->link[TALLY_BETWEEN_NODES],
                          wide = net->link[TALLY_BETWEEN_SITES];
    const double leave_node = messages * share_beyond(inner, outer, node),
                 leave_site = messages * share_beyond(inner, outer, site);
    const tally_link_cost last = leave_site > 0 ? wide : leave_node > 0 ? far : near;
    const double busy = (messages - leave_node) * (bytes * near.beta + near.gap) +
                        leave_node * node * (bytes * far.beta + far.gap);
    const int rack = node * net->racks.nodes;
    const double uplink =
        messages * share_beyond(inner, outer, rack) * rack * bytes * net->racks.beta;

    return (tally_hop){last.alpha - last.gap,
                       fmax(fmax(busy, uplink), leave_site * site * bytes * wide.beta)};
}

bool tally_cost_saves(double seconds, double usual)
{
    return seconds < usual - fmax(0.1 * usual, 200e-6);
}

/* ---- from each rank to each ---- */

tally_transfer tally_cost_all_to_all(const tally_network *net, double bytes,
                                     size_t buckets)
{
    const double peers = net->ranks - 1;

    return tally_transfer_of(
        tally_hop_seconds(tally_hop_of(net, 1, net->ranks, peers, bytes), buckets),
        peers * (double)buckets, bytes, tally_local_fraction(net, 1, net->ranks));
}

static double relayed_seconds(const tally_network *net, double bytes, size_t buckets)
{
    const int groups = net->sites > 1 ? net->sites : net->nodes;
    const int width = divide_up(net->ranks, groups);

    return tally_hop_seconds(tally_hop_of(net, width, net->ranks, groups - 1, bytes),
                             buckets) +
           tally_hop_seconds(tally_hop_of(net, 1, width, (width - 1.0) * groups, bytes),
                             buckets);
}

bool tally_cost_prefers_relays(const tally_network *net, double bytes, size_t buckets)
{
    return net->known && net->nodes > 1 &&
           tally_cost_saves(relayed_seconds(net, bytes, buckets),
                            tally_cost_all_to_all(net, bytes, buckets).seconds);
}

tally_transfer tally_cost_all_gather(const tally_network *net, double bytes,
                                     size_t buckets)
{
    tally_network used = *net;

    /* A forwarded block enters a rack once. */
    if (net->racks.nodes && net->ranks == net->nodes &&
        congestion_prefers_forwarding(net, net->nodes, bytes))
        used.racks.beta /= net->racks.nodes;
    tally_transfer t = tally_cost_all_to_all(&used, bytes, buckets);

    if (!tally_cost_prefers_relays(net, bytes, buckets)) return t;
    const int groups = net->sites > 1 ? net->sites : net->nodes;

    t.seconds = relayed_seconds(net, bytes, buckets);
    t.local = (t.bytes - (groups - 1) * bytes * (double)buckets) *
              tally_local_fraction(net, 1, divide_up(net->ranks, groups));
    t.messages = bytes > 0 ? (t.bytes - t.local) / bytes : 0;
    return t;
}

tally_transfer tally_cost_sharded(const tally_network *net, double up, double down,
                                  size_t buckets)
{
    return tally_transfer_add(tally_cost_all_to_all(net, up, buckets),
                              tally_cost_all_gather(net, down, buckets));
}

/* The root is the only rank of its node that uses the node's link. */
tally_transfer tally_cost_rooted(const tally_network *net, double up, double down,
                                 size_t buckets)
{
    const int node = tally_ranks_per_node(net);
    const tally_link_cost far = net->link[TALLY_BETWEEN_NODES];
    tally_network root = *net;

    root.link[TALLY_BETWEEN_NODES] = (tally_link_cost){
        far.alpha - (far.gap - far.gap / node), far.beta / node, far.gap / node};
    if (root.racks.nodes) root.racks.beta /= node * root.racks.nodes;
    tally_transfer t = tally_transfer_add(tally_cost_all_to_all(&root, up, buckets),
                                          tally_cost_all_to_all(&root, down, buckets));

    const double seconds = t.seconds;

    t = tally_transfer_scale(t, 1.0 / net->ranks);
    t.seconds = seconds;
    return t;
}

bool tally_cost_prefers_one_hop(const tally_network *net, double bytes, size_t buckets)
{
    return net->known &&
           tally_cost_saves(
               tally_cost_all_to_all(net, bytes, buckets).seconds,
               2 * tally_cost_all_to_all(net, bytes / net->ranks, buckets).seconds);
}

tally_group tally_group_for(const tally_comm *c, size_t bytes, size_t buckets)
{
    const tally_network net = tally_network_of(c);
    const bool one_hop = tally_cost_prefers_one_hop(&net, (double)bytes, buckets);

    return (tally_group){
        .size = c->size, .me = c->rank, .owners = one_hop ? 0 : c->size};
}

/* ---- small records ---- */

static double gather_seconds(const tally_network *net, size_t record, int radix)
{
    double seconds = 0;

    for (int64_t reach = 1; reach < net->ranks; reach *= radix) {
        const double records =
            fmin((double)(reach * radix), net->ranks) - (double)reach;
        const double messages = ceil(records / (double)reach);

        seconds += tally_hop_seconds(tally_hop_of(net, 1, net->ranks, messages,
                                                  records / messages * (double)record),
                                     1);
    }
    return seconds;
}

/* A larger radix sends more messages, which the bytes of a step have to wait behind. */
int tally_gather_radix(const tally_network *net, size_t record, int max_radix)
{
    int best = 2;

    for (int radix = 4; net->known && radix < 2 * net->ranks && radix <= max_radix;
         radix *= 2)
        if (gather_seconds(net, record, radix) <
            0.9 * gather_seconds(net, record, best))
            best = radix < net->ranks ? radix : net->ranks;
    return best;
}

/* In each round a rank sends to those at multiples of `reach`, around the ring of ranks. */
static double local_records(const tally_network *net, int radix)
{
    const double node = tally_ranks_per_node(net), n = net->ranks;
    double records = 0;

    for (int64_t reach = 1; reach < net->ranks && node > 1; reach *= radix)
        for (int64_t to = reach; to < reach * radix && to < net->ranks; to += reach) {
            const double ahead = (double)to, behind = n - ahead;

            records += fmin((double)reach, behind) *
                       (fmax(node - ahead, 0) + fmax(node - behind, 0)) / node;
        }
    return records;
}

tally_transfer tally_cost_gather(const tally_network *net, size_t record)
{
    const int radix = tally_gather_radix(net, record, 2 * net->ranks);

    return (tally_transfer){
        gather_seconds(net, record, radix), (net->ranks - 1.0) * (double)record,
        local_records(net, radix) * (double)record,
        net->nodes > 1 ? (radix - 1) * log(net->ranks) / log(radix) : 0};
}
