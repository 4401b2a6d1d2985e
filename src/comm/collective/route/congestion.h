/* congestion.h — what collectives assume of the switches between hosts, which they do not measure.
 *
 * A port has a short queue, and drops packets when several peers send to it at once.  Hosts with near
 * rank numbers share a switch, whose uplink is slower than their links together.  A schedule for such a
 * network costs a few percent on a perfect one.  All functions are local. */

#ifndef TALLY_COMM_COLLECTIVE_ROUTE_CONGESTION_H
#define TALLY_COMM_COLLECTIVE_ROUTE_CONGESTION_H

#include "comm/network.h"

#include <math.h>

/* Two hosts have one peer each.  On links of high latency, further hops cost more than congestion. */
static inline bool congestion_applies(const tally_network *net)
{
    return net->known && net->nodes > 2 && tally_network_slowest(net).alpha < 2e-3;
}

/* The bytes that a host keeps in flight, in so many messages: just enough that the latency and the cost per
 * message are a fortieth of their time.  A long latency, which a busy host may also measure, is a tenth. */
static inline double congestion_window(const tally_network *net, double messages)
{
    const tally_link_cost link = tally_network_slowest(net);
    const double seconds =
        fmax(40 * (fmin(link.alpha, 50e-6) + messages * link.gap), 10 * link.alpha);

    return fmin(fmax(seconds / link.beta, 16 << 10), 1 << 28);
}

/* The seconds that a choice adds for the bytes that a host spreads over a block of so many hosts.  Each
 * doubling of the block makes an uplink on the way more likely. */
static inline double congestion_penalty(const tally_network *net, double hosts,
                                        double bytes)
{
    return congestion_applies(net) && hosts > 2
               ? 0.2 * log2(hosts / 2) * bytes * net->link[TALLY_BETWEEN_NODES].beta
               : 0;
}

/* Whether an all-gather of so many bytes from each host is worth the hops through neighbors. */
static inline bool congestion_prefers_forwarding(const tally_network *net, double hosts,
                                                 double bytes)
{
    return congestion_penalty(net, hosts / 2, (hosts - 1) * bytes) >
           2 * log2(hosts) * tally_network_slowest(net).alpha;
}

#endif
