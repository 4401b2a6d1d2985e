/* udp.c — UDP sockets over IPv4 or IPv6, and the addresses of this host.
 *
 * One IPv6 socket serves both protocols: it sees IPv4 addresses as ::ffff:a.b.c.d (RFC
 * 4291, section 2.5.5.2).  A system without IPv6 gets an IPv4 socket. */

#include "comm/monitor/udp.h"

#include "base/system/interface.h"

#include <ctype.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

typedef union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
} socket_address;

/* ---- addresses ---- */

static struct in6_addr map_ipv4(uint32_t address)
{
    struct in6_addr mapped = {
        .s6_addr = {[10] = 0xff, [11] = 0xff}
    };

    memcpy(mapped.s6_addr + 12, &address, sizeof address);
    return mapped;
}

/* Returns the length of *to.  An IPv4 socket takes the last four bytes of the address. */
static socklen_t make_address(int family, const struct in6_addr *address, uint16_t port,
                              socket_address *to)
{
    if (family == AF_INET6) {
        to->v6 = (struct sockaddr_in6){
            .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = *address};
        return sizeof to->v6;
    }
    to->v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
    memcpy(&to->v4.sin_addr, address->s6_addr + 12, sizeof to->v4.sin_addr);
    return sizeof to->v4;
}

/* A link-local address means nothing without the name of an interface. */
static bool read_address(const struct ifaddrs *interface, struct in6_addr *address)
{
    socket_address from;

    if (!interface->ifa_addr || !(interface->ifa_flags & IFF_UP) ||
        interface->ifa_flags & IFF_LOOPBACK)
        return false;
    if (interface->ifa_addr->sa_family == AF_INET) {
        memcpy(&from.v4, interface->ifa_addr, sizeof from.v4);
        *address = map_ipv4(from.v4.sin_addr.s_addr);
        return true;
    }
    if (interface->ifa_addr->sa_family != AF_INET6) return false;
    memcpy(&from.v6, interface->ifa_addr, sizeof from.v6);
    *address = from.v6.sin6_addr;
    return !IN6_IS_ADDR_LINKLOCAL(address);
}

size_t tally_udp_addresses(struct in6_addr *addresses, size_t capacity)
{
    struct ifaddrs *all = NULL;
    struct in6_addr address;
    struct in_addr chosen;
    size_t count = 0;

    if (tally_interface_address(getenv(TALLY_INTERFACE), &chosen)) {
        tally_error_clear(); /* tally_udp_open reports it */
        return 0;
    }
    if (chosen.s_addr != INADDR_ANY) {
        if (capacity > 0) addresses[0] = map_ipv4(chosen.s_addr);
        return 1;
    }
    if (getifaddrs(&all) != 0) return 0;
    for (const struct ifaddrs *each = all; each; each = each->ifa_next) {
        if (!read_address(each, &address)) continue;
        if (count < capacity) addresses[count] = address;
        count++;
    }
    freeifaddrs(all);
    return count;
}

/* ---- ports ---- */

/* Advances *text past a port number; returns 0 if there is none. */
static uint16_t parse_port(const char **text)
{
    char *end;

    if (!isdigit((unsigned char)**text)) return 0;
    unsigned long port = strtoul(*text, &end, 10);
    *text = end;
    return port <= UINT16_MAX ? (uint16_t)port : 0;
}

tally_status tally_port_range_parse(const char *text, tally_port_range *range)
{
    const char *rest = text;

    *range = (tally_port_range){0, 0};
    if (!text || !text[0]) return TALLY_OK;
    uint16_t first = parse_port(&rest), last = first;
    if (*rest == '-') {
        rest++;
        last = parse_port(&rest);
    }
    if (*rest || first == 0 || last < first)
        return TALLY_FAIL(OPTION,
                          TALLY_UDP_PORTS "=%.64s is not a port range: expected "
                                          "FIRST-LAST within 1-65535, such as "
                                          "50000-50099",
                          text);
    *range = (tally_port_range){first, last};
    return TALLY_OK;
}

/* ---- sockets ---- */

static bool create_socket(tally_udp *u)
{
    const int type = SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, off = 0;

    *u = (tally_udp){.fd = socket(AF_INET6, type, 0), .family = AF_INET6};
    if (u->fd >= 0 &&
        setsockopt(u->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0)
        return true;
    tally_udp_close(u);
    *u = (tally_udp){.fd = socket(AF_INET, type, 0), .family = AF_INET};
    return u->fd >= 0;
}

static bool bind_in_range(tally_udp *u, const struct in6_addr *address,
                          tally_port_range range)
{
    for (unsigned port = range.first; port <= range.last; port++) {
        socket_address at;
        socklen_t length = make_address(u->family, address, (uint16_t)port, &at);

        if (bind(u->fd, &at.any, length) != 0) continue;
        if (getsockname(u->fd, &at.any, &length) != 0) return false;
        u->port = ntohs(u->family == AF_INET ? at.v4.sin_port : at.v6.sin6_port);
        return true;
    }
    return false;
}

tally_status tally_udp_open(tally_udp *u, tally_port_range range, bool loopback_only)
{
    const struct in6_addr loopback = map_ipv4(htonl(INADDR_LOOPBACK));
    struct in_addr chosen = {INADDR_ANY};

    if (!loopback_only)
        TALLY_TRY(tally_interface_address(getenv(TALLY_INTERFACE), &chosen));
    if (!create_socket(u))
        return TALLY_FAIL(NETWORK, "cannot open a UDP socket: %s", strerror(errno));
    if (chosen.s_addr != INADDR_ANY) u->bound = map_ipv4(chosen.s_addr);
    if (bind_in_range(u, loopback_only ? &loopback : &u->bound, range)) return TALLY_OK;
    if (loopback_only && errno == EADDRNOTAVAIL && u->family == AF_INET6 &&
        bind_in_range(u, &in6addr_loopback, range))
        return TALLY_OK;
    int error = errno;
    tally_udp_close(u);
    if (range.first == 0)
        return TALLY_FAIL(NETWORK, "cannot bind a UDP socket: %s", strerror(error));
    return TALLY_FAIL(OPTION,
                      "no port of " TALLY_UDP_PORTS "=%u-%u is free (%s): each "
                      "process on a host needs one",
                      (unsigned)range.first, (unsigned)range.last, strerror(error));
}

void tally_udp_close(tally_udp *u)
{
    if (u->fd >= 0) close(u->fd);
    u->fd = -1;
}

static bool send_to(const tally_udp *u, const struct in6_addr *address, uint16_t port,
                    const void *data, size_t bytes)
{
    socket_address to;

    if (u->family == AF_INET && !IN6_IS_ADDR_V4MAPPED(address)) return false;
    socklen_t length = make_address(u->family, address, port, &to);
    return sendto(u->fd, data, bytes, 0, &to.any, length) >= 0;
}

void tally_udp_send(const tally_udp *u, const struct in6_addr *address, uint16_t port,
                    const void *data, size_t bytes)
{
    const struct in6_addr loopback = map_ipv4(htonl(INADDR_LOOPBACK));

    if (!address && !IN6_IS_ADDR_UNSPECIFIED(&u->bound)) address = &u->bound;
    if (!send_to(u, address ? address : &loopback, port, data, bytes) && !address)
        send_to(u, &in6addr_loopback, port, data, bytes);
}
