/* reachability.h — tests that datagrams pass between the processes of a job. */

#ifndef TALLY_COMM_MONITOR_REACHABILITY_H
#define TALLY_COMM_MONITOR_REACHABILITY_H

#include "comm/monitor/datagram.h"

/* Whether two of `count` hosts test the path between them.  A host has at most 18 peers: its two
 * neighbors on a ring, so that every partition separates some peers, and others at equal distances,
 * so that the smaller side misses more of them.  Up to 16 hosts, all are peers. */
bool tally_hosts_are_peers(size_t a, size_t b, size_t count);

/* Succeeds once every process has received a datagram from its host and its peers.  After about two
 * seconds it returns TALLY_NETWORK on all ranks, with the hosts and the port of a path
 * that drops them.  Probes have an empty payload, and late ones may still arrive
 * afterwards.  c: the comm that d was opened on.  Collective. */
tally_status tally_reachability_check(tally_datagrams *d, tally_comm *c);

#endif
