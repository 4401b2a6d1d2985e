/* reachability.h — tests that datagrams pass between the processes of a job. */

#ifndef TALLY_COMM_MONITOR_REACHABILITY_H
#define TALLY_COMM_MONITOR_REACHABILITY_H

#include "comm/monitor/datagram.h"

/* Succeeds once every process has received a datagram from every host.  After about two
 * seconds it returns TALLY_NETWORK on all ranks, with the hosts and the port of a path
 * that drops them.  Probes have an empty payload, and late ones may still arrive
 * afterwards.  c: the comm that d was opened on.  Collective. */
tally_status tally_reachability_check(tally_datagrams *d, tally_comm *c);

#endif
