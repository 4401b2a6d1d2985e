/* udp.h — UDP sockets over IPv4 or IPv6, and the addresses of this host.
 *
 * An IPv4 address is written as ::ffff:a.b.c.d.  Everything here is local. */

#ifndef TALLY_COMM_MONITOR_UDP_H
#define TALLY_COMM_MONITOR_UDP_H

#include "tally/status.h"

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>

/* The environment variable in which the user chooses the port range. */
#define TALLY_UDP_PORTS "TALLY_UDP_PORTS"

typedef struct tally_port_range {
    uint16_t first, last; /* inclusive; both 0: the system chooses the port */
} tally_port_range;

typedef struct tally_udp {
    int fd; /* non-blocking; -1: closed */
    int family;
    uint16_t port;
    struct in6_addr bound; /* of TALLY_INTERFACE; zero: the loopback reaches it */
} tally_udp;

/* Parses "50000-50099" or "50000".  NULL and "" leave the choice to the system.  Returns
 * TALLY_OPTION. */
tally_status tally_port_range_parse(const char *text, tally_port_range *range);

/* Binds a socket to a free port of the range, on the loopback alone or else on the
 * interface in TALLY_INTERFACE, by default all.  Returns TALLY_OPTION if there is no such
 * interface or the range has no usable port, else TALLY_NETWORK. */
tally_status tally_udp_open(tally_udp *u, tally_port_range range, bool loopback_only);
void tally_udp_close(tally_udp *u);

/* Sends one datagram; address NULL is this host.  A datagram that cannot be sent is
 * dropped, as it may be on its way. */
void tally_udp_send(const tally_udp *u, const struct in6_addr *address, uint16_t port,
                    const void *data, size_t bytes);

/* Returns how many addresses other hosts could use to reach this one, and stores up to
 * `capacity` of them.  Loopback and link-local addresses are left out.  With
 * TALLY_INTERFACE there is one. */
size_t tally_udp_addresses(struct in6_addr *addresses, size_t capacity);

#endif
