/* polling.h — how long a waiting rank polls before it gives up its CPU. */

#ifndef TALLY_COMM_POLLING_H
#define TALLY_COMM_POLLING_H

#include "kernels/machine/topology.h"

/* Seconds after which a wait yields its CPU, and after which it always may sleep. */
#define TALLY_POLL_SHORT 50e-6
#define TALLY_POLL_LONG  1e-3

/* The CPUs that `mine` has to itself, below 1 if ranks outnumber them.  `all` are the places
 * of the job's ranks, `mine` included; ranks_on_host share its quota. */
double tally_polling_cpus(const tally_cpu_place *mine, const tally_cpu_place *all,
                          int count, int ranks_on_host);

/* Records that number for this process. */
void tally_polling_set_cpus(double cpus);

/* Seconds after which a wait for another host sleeps: TALLY_POLL_LONG, or TALLY_POLL_SHORT if
 * this process has more compute threads than CPUs. */
double tally_polling_seconds(void);

#endif
