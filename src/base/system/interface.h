/* interface.h — the network interface that carries all IP traffic of a job. */

#ifndef TALLY_BASE_SYSTEM_INTERFACE_H
#define TALLY_BASE_SYSTEM_INTERFACE_H

#include "tally/status.h"

#include <ifaddrs.h>
#include <netinet/in.h>

/* The environment variable in which the user, or `tally launch --interface`, names it. */
#define TALLY_INTERFACE "TALLY_INTERFACE"

typedef struct tally_interface {
    char name[16]; /* "": none was asked for, and the address is INADDR_ANY */
    struct in_addr address;
    bool is_tunnel; /* point-to-point, as WireGuard and other VPNs are */
} tally_interface;

/* Finds this host's interface by its name ("wg0") or by an IPv4 subnet that has one of
 * its addresses ("10.9.0.0/24").  NULL and "" ask for none.  Returns TALLY_OPTION. */
tally_status tally_interface_find(const char *text, tally_interface *found);

/* Finds an interface by its name or subnet, and gives only its address. */
tally_status tally_interface_address(const char *text, struct in_addr *address);

/* Reads an entry of getifaddrs; false unless the interface is up and has an IPv4 address. */
bool tally_interface_read(const struct ifaddrs *from, tally_interface *to);

#endif
