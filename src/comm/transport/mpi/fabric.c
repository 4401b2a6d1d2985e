/* fabric.c — the host's RDMA hardware, as Linux shows it.
 *
 * The files are those of the kernel's Documentation/ABI/stable/sysfs-class-infiniband.  Drivers
 * without the standard counters have their own under hw_counters: soft-RoCE sent_pkts, EFA
 * tx_pkts. */

#include "comm/transport/mpi/fabric.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEVICES "/sys/class/infiniband/"

bool tally_fabric_is_present(void)
{
    /* A container may have the device files, but not sysfs. */
    static const char *const patterns[] = {"/sys/class/infiniband/*",
                                           "/sys/class/cxi/*",
                                           "/sys/class/usnic_verbs/*",
                                           "/dev/infiniband/uverbs*",
                                           "/dev/cxi*",
                                           "/dev/hfi1*",
                                           "/dev/ipath*",
                                           "/dev/kgni*"};
    bool found = false;

    for (size_t k = 0; !found && k < sizeof patterns / sizeof *patterns; k++) {
        glob_t matches = {0};

        found = glob(patterns[k], GLOB_NOSORT, NULL, &matches) == 0;
        globfree(&matches);
    }
    return found;
}

/* The number that a port's file starts with; -1 if there is none. */
static int64_t read_number(const char *port, const char *name)
{
    char path[512], line[32] = "", *end;

    snprintf(path, sizeof path, "%s/%s", port, name);
    FILE *file = fopen(path, "re");

    if (!file) return -1;
    const bool has_line = fgets(line, sizeof line, file) != NULL;
    const long long number = strtoll(line, &end, 10);

    fclose(file);
    return has_line && end != line ? number : -1;
}

/* An InfiniBand counter of 32 bits stops at its maximum. */
static int64_t read_counter(const char *port, const char *name)
{
    const int64_t count = read_number(port, name);

    return count == UINT32_MAX ? -1 : count;
}

static tally_fabric_port read_port(const char *path)
{
    static const char *const packets[] = {
        "counters/port_xmit_packets", "hw_counters/sent_pkts", "hw_counters/tx_pkts"};
    const char *device = path + strlen(DEVICES);
    const int64_t words = read_counter(path, "counters/port_xmit_data");
    tally_fabric_port port = {
        .packets = -1, .bytes = words < 0 || words > INT64_MAX / 4 ? -1 : 4 * words};

    snprintf(port.name, sizeof port.name, "%.*s:%s", (int)strcspn(device, "/"), device,
             strrchr(path, '/') + 1);
    for (size_t k = 0; port.packets < 0 && k < sizeof packets / sizeof *packets; k++)
        port.packets = read_counter(path, packets[k]);
    return port;
}

int tally_fabric_ports(tally_fabric_port ports[TALLY_FABRIC_MAX_PORTS])
{
    enum { ACTIVE = 4 }; /* "4: ACTIVE" */

    glob_t all = {0};
    int count = 0;

    if (glob(DEVICES "*/ports/*", 0, NULL, &all) == 0)
        for (size_t k = 0; k < all.gl_pathc && count < TALLY_FABRIC_MAX_PORTS; k++)
            if (read_number(all.gl_pathv[k], "state") == ACTIVE)
                ports[count++] = read_port(all.gl_pathv[k]);
    globfree(&all);
    return count;
}
