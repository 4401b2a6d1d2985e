/* measurement.h — measures the links between the hosts of a communicator. */

#ifndef TALLY_COMM_MEASUREMENT_H
#define TALLY_COMM_MEASUREMENT_H

#include "comm/network.h"

/* Makes the links of c known, unless they are or it has one node: from rank 0's
 * TALLY_LINK, or by a measurement of some tens of round trips.  Its messages do not count
 * as traffic.  Collective. */
tally_status tally_network_measure(tally_comm *c);

#endif
