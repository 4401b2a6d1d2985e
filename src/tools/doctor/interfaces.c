/* interfaces.c — lists a host's network interfaces for the checks. */

#include "tools/doctor/interfaces.h"

#include "base/system/interface.h"
#include "comm/transport/mpi/fabric.h"
#include "comm/transport/mpi/library.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

static bool is_virtual(const char *name)
{
    static const char *const kinds[] = {"docker", "virbr", "br-",      "veth",
                                        "lxc",    "cni",   "flannel",  "cali",
                                        "podman", "vmnet", "tailscale"};

    for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
        if (strncmp(name, kinds[k], strlen(kinds[k])) == 0) return true;
    return false;
}

/* The kernel's device says so, and one in user space has a control socket. */
static bool is_wireguard(const char *name)
{
    char path[64], line[64] = "";

    snprintf(path, sizeof path, "/var/run/wireguard/%s.sock", name);
    if (access(path, F_OK) == 0) return true;
    snprintf(path, sizeof path, "/sys/class/net/%s/uevent", name);
    FILE *file = fopen(path, "re");
    if (!file) return false;
    bool found = fgets(line, sizeof line, file) && !strcmp(line, "DEVTYPE=wireguard\n");
    fclose(file);
    return found;
}

static int mtu_of(const char *name)
{
    struct ifreq request = {0};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0) return 0;
    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    int mtu = ioctl(fd, SIOCGIFMTU, &request) == 0 ? request.ifr_mtu : 0;
    close(fd);
    return mtu;
}

static uint32_t number_of(const struct sockaddr *s)
{
    struct sockaddr_in in;

    if (!s || s->sa_family != AF_INET) return 0;
    memcpy(&in, s, sizeof in);
    return ntohl(in.sin_addr.s_addr);
}

static bool is_global(const struct sockaddr *s)
{
    struct sockaddr_in6 in;

    if (!s || s->sa_family != AF_INET6) return false;
    memcpy(&in, s, sizeof in);
    return !IN6_IS_ADDR_LINKLOCAL(&in.sin6_addr);
}

static bool has(const doctor_interfaces *list, const char *name)
{
    for (int i = 0; i < list->count; i++)
        if (strcmp(list->at[i].name, name) == 0) return true;
    return false;
}

/* Whether "eth0,10.1.0.0/24" names the interface. */
static bool is_named(const char *names, const doctor_interface *i)
{
    char copy[128], *rest = copy;
    tally_interface found;

    snprintf(copy, sizeof copy, "%s", names);
    while (rest) {
        const char *each = strsep(&rest, ",");

        if (strcmp(each, i->name) == 0) return true;
        if (tally_interface_find(each, &found)) tally_error_clear();
        if (i->address && ntohl(found.address.s_addr) == i->address) return true;
    }
    return false;
}

static void read_selection(doctor_interfaces *list)
{
    const char *chosen = getenv(TALLY_INTERFACE), *devices = getenv("UCX_NET_DEVICES");

    list->for_all_traffic = chosen && chosen[0];
    if (!list->for_all_traffic) {
        tally_library_setting("btl_tcp_if_include", list->include,
                              sizeof list->include);
        bool uses_ucx = tally_library_kind() == TALLY_HYDRA;
        chosen = uses_ucx && devices && strcmp(devices, "all") != 0 ? devices : NULL;
    }
    if (chosen) snprintf(list->include, sizeof list->include, "%s", chosen);
}

void doctor_list_interfaces(doctor_interfaces *list)
{
    struct ifaddrs *all = NULL;
    char exclude[128];

    *list = (doctor_interfaces){.has_fabric = tally_fabric_is_present()};
    read_selection(list);
    tally_library_setting("btl_tcp_if_exclude", exclude, sizeof exclude);
    if (getifaddrs(&all) != 0) return;
    for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
        doctor_interface i = {.address = number_of(a->ifa_addr),
                              .mask = number_of(a->ifa_netmask)};
        bool up = a->ifa_flags & IFF_UP && !(a->ifa_flags & IFF_LOOPBACK);

        if (!up || (!i.address && (!is_global(a->ifa_addr) || has(list, a->ifa_name))))
            continue;
        snprintf(i.name, sizeof i.name, "%s", a->ifa_name);
        i.mtu = mtu_of(i.name);
        i.is_virtual = is_virtual(i.name);
        i.is_wireguard = is_wireguard(i.name);
        i.is_used =
            list->include[0] ? is_named(list->include, &i) : !is_named(exclude, &i);
        if (list->count < DOCTOR_MAX_INTERFACES)
            list->at[list->count++] = i;
        else if (i.is_used && !list->at[list->count - 1].is_used)
            list->at[list->count - 1] = i;
    }
    freeifaddrs(all);
}

tally_status doctor_look_at_interfaces(const doctor *, void *list)
{
    doctor_list_interfaces(list);
    return TALLY_OK;
}

const doctor_interface *doctor_min_mtu(const doctor_interfaces *list)
{
    const doctor_interface *min = NULL;

    for (int k = 0; k < list->count; k++) {
        const doctor_interface *i = &list->at[k];

        if (i->is_used && i->address && (list->include[0] || !i->is_virtual) &&
            (!min || i->mtu < min->mtu))
            min = i;
    }
    return min;
}
