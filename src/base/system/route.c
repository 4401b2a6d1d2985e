/* route.c — which interfaces of this host lead to other hosts. */

#include "base/system/route.h"

#include "base/text.h"

#include <dirent.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool tally_route_of_address(struct in_addr address, tally_route *route)
{
    struct ifaddrs *all;
    struct sockaddr_in mask = {0};
    bool found = false;

    if (getifaddrs(&all) != 0) return false;
    for (const struct ifaddrs *a = all; a && !found; a = a->ifa_next) {
        found = tally_interface_read(a, &route->interface) &&
                route->interface.address.s_addr == address.s_addr;
        if (found && a->ifa_netmask) memcpy(&mask, a->ifa_netmask, sizeof mask);
    }
    freeifaddrs(all);
    route->mask = mask.sin_addr.s_addr;
    return found;
}

/* Connecting a datagram socket only looks the route up. */
bool tally_route_to(struct in_addr peer, tally_route *route)
{
    struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_port = htons(9), .sin_addr = peer};
    socklen_t length = sizeof in;

    if (ntohl(peer.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET) return false;
    const int probe = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (probe < 0) return false;
    const bool has_route = connect(probe, (const struct sockaddr *)&in, length) == 0 &&
                           getsockname(probe, (struct sockaddr *)&in, &length) == 0;

    close(probe);
    return has_route && in.sin_addr.s_addr != peer.s_addr &&
           tally_route_of_address(in.sin_addr, route);
}

static bool is_local_bridge(const char *name)
{
    char path[64];
    int entries = 0;

    if (strncmp(name, "docker", 6) == 0) return true;
    snprintf(path, sizeof path, "/sys/class/net/%s/brif", name);
    DIR *ports = opendir(path);

    if (!ports) return false;
    while (readdir(ports))
        entries++;
    closedir(ports);
    return entries <= 2; /* . and .. */
}

bool tally_route_local_bridges(char *names, size_t capacity, tally_interface *other)
{
    size_t used = strlen(names);
    struct ifaddrs *all;
    tally_interface each;

    other->name[0] = '\0';
    if (getifaddrs(&all) != 0) return false;
    for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
        if (!tally_interface_read(a, &each) || a->ifa_flags & IFF_LOOPBACK) continue;
        if (is_local_bridge(each.name))
            tally_text_append(names, capacity, &used, ",%s", each.name);
        else if (!other->name[0])
            *other = each;
    }
    freeifaddrs(all);
    return other->name[0];
}
