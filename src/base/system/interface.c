/* interface.c — finds a network interface by its name or its subnet. */

#include "base/system/interface.h"

#include "base/text.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef struct subnet {
    uint32_t address, mask; /* in network byte order */
} subnet;

static bool parse_subnet(const char *text, const char *slash, subnet *s)
{
    char address[INET_ADDRSTRLEN], *end;
    unsigned long bits = strtoul(slash + 1, &end, 10);

    if (slash - text >= INET_ADDRSTRLEN || !isdigit((unsigned char)slash[1]) || *end ||
        bits < 1 || bits > 32)
        return false;
    snprintf(address, sizeof address, "%.*s", (int)(slash - text), text);
    s->mask = htonl(UINT32_MAX << (32 - bits));
    return inet_pton(AF_INET, address, &s->address) == 1;
}

bool tally_interface_read(const struct ifaddrs *from, tally_interface *to)
{
    struct sockaddr_in in;

    if (!from->ifa_addr || from->ifa_addr->sa_family != AF_INET ||
        !(from->ifa_flags & IFF_UP))
        return false;
    memcpy(&in, from->ifa_addr, sizeof in);
    snprintf(to->name, sizeof to->name, "%s", from->ifa_name);
    to->address = in.sin_addr;
    to->is_tunnel = (from->ifa_flags & IFF_POINTOPOINT) != 0;
    return true;
}

tally_status tally_interface_find(const char *text, tally_interface *found)
{
    char others[256] = "", host[64] = "", address[INET_ADDRSTRLEN];
    struct ifaddrs *all;
    tally_interface each;
    subnet s = {0, 0};
    size_t used = 0;

    *found = (tally_interface){"", {htonl(INADDR_ANY)}};
    if (!text || !text[0]) return TALLY_OK;
    const char *slash = strchr(text, '/');
    if (slash && !parse_subnet(text, slash, &s))
        return TALLY_FAIL(OPTION,
                          TALLY_INTERFACE "=%.64s is not an IPv4 subnet: expected one "
                                          "such as 10.9.0.0/24, or a name such as wg0",
                          text);
    if (getifaddrs(&all) != 0)
        return TALLY_FAIL(OPTION, "cannot list the network interfaces: %s",
                          strerror(errno));
    for (const struct ifaddrs *a = all; a && !found->name[0]; a = a->ifa_next) {
        if (!tally_interface_read(a, &each)) continue;
        if (slash ? ((each.address.s_addr ^ s.address) & s.mask) == 0
                  : strcmp(each.name, text) == 0)
            *found = each;
        inet_ntop(AF_INET, &each.address, address, sizeof address);
        tally_text_append(others, sizeof others, &used, "%s%s (%s)", used ? ", " : "",
                          each.name, address);
    }
    freeifaddrs(all);
    if (found->name[0]) return TALLY_OK;
    gethostname(host, sizeof host - 1);
    return TALLY_FAIL(OPTION,
                      TALLY_INTERFACE
                      "=%.64s: host %s has no such interface that is up "
                      "and has an IPv4 address; it has %s",
                      text, host, used ? others : "none");
}

tally_status tally_interface_address(const char *text, struct in_addr *address)
{
    tally_interface found;
    tally_status status = tally_interface_find(text, &found);

    *address = found.address;
    return status;
}
