/* measurement.h — measures the links between the hosts of a communicator. */

#ifndef TALLY_COMM_MEASUREMENT_H
#define TALLY_COMM_MEASUREMENT_H

#include "comm/network.h"

/* Makes the links of c known, unless they are or it has one node: from rank 0's
 * TALLY_LINK, or by a measurement of some tens of round trips.  Its messages do not count
 * as traffic.  It warns if they leave rank 0's RDMA ports idle.  Collective. */
tally_status tally_network_measure(tally_comm *c);

/* Measures the links as tally_network_measure does, but needs only a few round trips for those
 * whose latency is within a quarter of the expected one: they are taken to have its other costs
 * too.  expected may be NULL. */
tally_status tally_network_confirm(tally_comm *c, const tally_link_cost *expected);

/* Whether a link is so much slower than the best one that its ends are at two sites. */
bool tally_link_separates_sites(tally_link_cost link, tally_link_cost best);

#endif
