/* route.h — which interfaces of this host lead to other hosts.  Nothing is sent. */

#ifndef TALLY_BASE_SYSTEM_ROUTE_H
#define TALLY_BASE_SYSTEM_ROUTE_H

#include "base/system/interface.h"

/* The variable in which `tally launch` lists addresses of the job's hosts, with commas. */
#define TALLY_PEERS "TALLY_PEERS"

typedef struct tally_route {
    tally_interface interface;
    uint32_t mask; /* of its subnet, in network byte order */
} tally_route;

/* False if the address is not one of this host's. */
bool tally_route_of_address(struct in_addr address, tally_route *route);

/* False if there is no route, or the peer is this host. */
bool tally_route_to(struct in_addr peer, tally_route *route);

/* Appends ",NAME" to the text for Docker's bridge and for each bridge without ports.
 * *other <- the first interface that is neither that nor the loopback; false if there is none. */
bool tally_route_local_bridges(char *names, size_t capacity, tally_interface *other);

#endif
