/* uplink.h — finds racks whose hosts share an oversubscribed uplink. */

#ifndef TALLY_COMM_LINKS_UPLINK_H
#define TALLY_COMM_LINKS_UPLINK_H

#include "comm/network.h"

/* *racks <- the racks of consecutive hosts, or none.  link: between two of the hosts, which are
 * at one site.  It finds none among fewer than four hosts, or over long links.  c is explored.
 * Collective. */
tally_status link_find_racks(tally_comm *c, tally_link_cost link, tally_racks *racks);

#endif
