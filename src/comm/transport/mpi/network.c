/* network.c — selects the interfaces of MPI and of PyTorch's gloo, and raises the eager limit of
 * MPICH between hosts.
 *
 *     TALLY_INTERFACE    all IP traffic is confined to it; other variables must agree
 *     TALLY_PEERS        TCP follows the routes to them, unless other settings exist
 *     neither            Open MPI leaves out the bridges that lead to no other host
 *
 * None of these selects MPI's transport.  Only a tunnel in TALLY_INTERFACE turns RDMA off, which
 * would bypass its encryption.  The ranks of a job on one host listen on the loopback, or not at all. */

#include "comm/transport/mpi/network.h"

#include "base/system/interface.h"
#include "base/system/route.h"
#include "base/text.h"
#include "comm/transport/mpi/fabric.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/settings.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char open_mpi_setting[] = "btl_tcp_if_include";

/* UCX, libfabric, MPICH's ch3, gloo and torch.distributed.rpc take an interface's name.
 * The first variable also restricts RDMA devices. */
static const char *const variables[] = {
    "UCX_NET_DEVICES",    "FI_TCP_IFACE",
    "FI_SOCKETS_IFACE",   "MPIR_CVAR_NEMESIS_TCP_NETWORK_IFACE",
    "GLOO_SOCKET_IFNAME", "TP_SOCKET_IFNAME"};

enum { MPI_VARIABLES = 4, VARIABLES = sizeof variables / sizeof *variables };

static tally_status check_same(const tally_interface *chosen, const char *setting,
                               const char *value)
{
    tally_interface other;

    if (!value || !value[0]) return TALLY_OK;
    if (!tally_interface_find(value, &other) && strcmp(other.name, chosen->name) == 0)
        return TALLY_OK;
    tally_error_clear();
    return TALLY_FAIL(OPTION,
                      "%s=%.64s contradicts " TALLY_INTERFACE "=%.64s: remove one of "
                      "them",
                      setting, value, getenv(TALLY_INTERFACE));
}

static void publish_address(const tally_interface *chosen)
{
    char address[INET_ADDRSTRLEN];

    inet_ntop(AF_INET, &chosen->address, address, sizeof address);
    setenv(TALLY_INTERFACE_ADDRESS, address, 1);
}

/* The setting that selects a transport by name which no interface confines; else NULL. */
static const char *find_rdma_setting(void)
{
    static const char *const providers[] = {"FI_PROVIDER", "I_MPI_OFI_PROVIDER"};
    char value[256];

    for (size_t k = 0; k < sizeof providers / sizeof *providers; k++) {
        const char *name = getenv(providers[k]);

        if (name && strcmp(name, "tcp") != 0 && strcmp(name, "tcp;ofi_rxm") != 0 &&
            strcmp(name, "sockets") != 0)
            return providers[k];
    }
    tally_setting_read("pml", value, sizeof value);
    if (value[0] != '^' && strstr(value, "cm")) return "Open MPI's parameter pml";
    tally_setting_read("btl", value, sizeof value);
    return value[0] != '^' && (strstr(value, "openib") || strstr(value, "ofi") ||
                               strstr(value, "uct") || strstr(value, "usnic"))
               ? "Open MPI's parameter btl"
               : NULL;
}

static void turn_rdma_off(const tally_interface *tunnel)
{
    static bool has_warned; /* a program may open many communicators */
    const char *setting = find_rdma_setting();
    uint64_t rank = 0;

    tally_setting_exclude("pml", "ucx,cm");
    tally_setting_exclude("btl", "openib,ofi,uct,usnic");
    setenv("FI_PROVIDER", "tcp", 0);
    tally_launcher_rank(getenv, &rank);
    if (rank > 0 || has_warned || !tally_fabric_is_present()) return;
    has_warned = true;
    if (setting)
        fprintf(stderr,
                "tally: warning: the interface %s is a tunnel, but %s may select RDMA, "
                "which would bypass it: remove that setting\n",
                tunnel->name, setting);
    else
        fprintf(
            stderr,
            "tally: warning: the interface %s is a tunnel, so RDMA is turned off: it "
            "would bypass the tunnel\n",
            tunnel->name);
}

/* An alias such as eth0:1 stands for its interface. */
void tally_network_list_others(const char *name, bool as_subnets,
                               char list[TALLY_INTERFACE_LIST_BYTES])
{
    const size_t length = strcspn(name, ":");
    char subnet[INET_ADDRSTRLEN];
    size_t used = 0;
    struct ifaddrs *all;
    struct sockaddr_in mask;
    tally_interface each;

    /* An empty list is invalid, so these match nothing. */
    snprintf(list, TALLY_INTERFACE_LIST_BYTES, as_subnets ? "0.0.0.0/32" : "sppp");
    if (getifaddrs(&all) != 0) return;
    for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
        if (!tally_interface_read(a, &each) || (strcspn(each.name, ":") == length &&
                                                strncmp(each.name, name, length) == 0))
            continue;
        memcpy(&mask, a->ifa_netmask, sizeof mask);
        each.address.s_addr &= mask.sin_addr.s_addr;
        tally_text_append(
            list, TALLY_INTERFACE_LIST_BYTES, &used, "%s%s", used ? "," : "",
            as_subnets ? inet_ntop(AF_INET, &each.address, subnet, sizeof subnet)
                       : each.name);
        if (as_subnets)
            tally_text_append(list, TALLY_INTERFACE_LIST_BYTES, &used, "/%d",
                              __builtin_popcount(mask.sin_addr.s_addr));
    }
    freeifaddrs(all);
}

/* Overrides the parameter files.  Open MPI refuses if_include beside if_exclude. */
static void confine_open_mpi(const tally_interface *chosen)
{
    const char *text = getenv(TALLY_INTERFACE);
    char others[TALLY_INTERFACE_LIST_BYTES];

    if (tally_setting_read("btl_tcp_if_exclude", others, sizeof others)) {
        tally_network_list_others(chosen->name, false, others);
        setenv("OMPI_MCA_btl_tcp_if_exclude", others, 1);
    } else if (text) {
        setenv("OMPI_MCA_btl_tcp_if_include", text, 0);
    }
}

static tally_status confine(const tally_interface *chosen, bool keeps_rdma,
                            bool started)
{
    const int first = keeps_rdma ? 1 : 0;
    char value[256];
    bool was_told = tally_setting_read(open_mpi_setting, value, sizeof value) ||
                    getenv(variables[0]) || getenv(TALLY_INTERFACE_ADDRESS);

    TALLY_TRY(check_same(chosen, open_mpi_setting,
                         started ? value : getenv("OMPI_MCA_btl_tcp_if_include")));
    for (int k = first; k < VARIABLES; k++)
        TALLY_TRY(check_same(chosen, variables[k], getenv(variables[k])));
    if (started && !was_told && tally_launcher_count(getenv) > 1)
        return TALLY_FAIL(OPTION,
                          TALLY_INTERFACE " has no effect, because the program has "
                                          "initialized MPI itself: start it with "
                                          "tally launch --interface %.64s",
                          getenv(TALLY_INTERFACE));
    confine_open_mpi(chosen);
    for (int k = first; k < VARIABLES; k++)
        setenv(variables[k], chosen->name, 1);
    if (chosen->is_tunnel) turn_rdma_off(chosen);
    publish_address(chosen);
    return TALLY_OK;
}

/* names <- ",a,b,": the interfaces of the routes to the peers.  Returns their number. */
static int find_routes(char *names, size_t capacity, tally_interface *first)
{
    const char *peers = getenv(TALLY_PEERS);
    char text[32];
    size_t length = (size_t)snprintf(names, capacity, ",");
    int count = 0;

    for (int used; peers && sscanf(peers, "%31[^,]%n", text, &used) == 1;) {
        struct in_addr peer;
        tally_route route;

        peers += used + (peers[used] == ',');
        if (inet_pton(AF_INET, text, &peer) != 1 || !tally_route_to(peer, &route))
            continue;
        snprintf(text, sizeof text, ",%s,", route.interface.name);
        if (strstr(names, text)) continue;
        tally_text_append(names, capacity, &length, "%s", text + 1);
        if (count++ == 0) *first = route.interface;
    }
    return count;
}

static void follow_routes(void)
{
    char names[320], excluded[8];
    tally_interface first;
    const int count = find_routes(names, sizeof names, &first);

    if (count == 0) return;
    names[strlen(names) - 1] = '\0';
    if (!tally_setting_read("btl_tcp_if_exclude", excluded, sizeof excluded))
        tally_setting_default(open_mpi_setting, names + 1);
    if (!tally_fabric_is_present()) setenv(variables[0], names + 1, 0);
    for (int k = 1; count == 1 && k < VARIABLES; k++)
        setenv(variables[k], first.name, 0);
    publish_address(&first);
}

/* docker0 has the same address on each host, so that Open MPI would connect to the wrong one. */
static void exclude_local_bridges(void)
{
    char names[1024];
    tally_interface other;

    if (tally_setting_read(open_mpi_setting, names, sizeof names)) return;
    if (!tally_setting_read("btl_tcp_if_exclude", names, sizeof names))
        snprintf(names, sizeof names, "lo,sppp"); /* as by default */
    const size_t before = strlen(names);

    if (tally_route_local_bridges(names, sizeof names, &other) && names[before])
        setenv("OMPI_MCA_btl_tcp_if_exclude", names, 1);
}

/* Open MPI's TCP transport listens on all addresses, whichever interfaces it may use.  It stays
 * if shared memory is turned off, or if a variable or an option names it. */
static void exclude_tcp(void)
{
    char list[256], others[sizeof list] = "";
    bool lists_shared_memory = false;
    size_t used = 0;

    tally_setting_read("btl", list, sizeof list);
    const bool is_exclusion = !list[0] || list[0] == '^';

    for (char *rest = list + (list[0] == '^'), *name; (name = strsep(&rest, ", "));) {
        lists_shared_memory |= strcmp(name, "vader") == 0 || strcmp(name, "sm") == 0;
        if (*name && strcmp(name, "tcp") != 0)
            tally_text_append(others, sizeof others, &used, "%s%s", used ? "," : "",
                              name);
    }
    if (is_exclusion && !lists_shared_memory) tally_setting_exclude("btl", "tcp");
    if (!is_exclusion && lists_shared_memory) setenv("OMPI_MCA_btl", others, 0);
}

/* With a master on another address, PyTorch may join this job to others. */
static void use_loopback(bool keeps_rdma)
{
    const char *master = getenv("MASTER_ADDR");
    const bool is_alone =
        !master || strcmp(master, "localhost") == 0 || strncmp(master, "127.", 4) == 0;

    setenv(keeps_rdma ? "UCX_TLS" : variables[0], keeps_rdma ? "^tcp" : "lo", 0);
    for (int k = 1; k < (is_alone ? VARIABLES : MPI_VARIABLES); k++)
        setenv(variables[k], "lo", 0);
    if (is_alone) setenv("NCCL_SOCKET_IFNAME", "lo", 0);
}

/* UCX's rendezvous takes several round trips: 148 ms instead of 31 for 128 KiB at a
 * latency of 20 ms.  Above 128 KiB the copies of an eager send slow a fast link down
 * (bench/results/systems.md).  RDMA and shared memory keep UCX's own choice. */
static void raise_ucx_eager_limit(bool keeps_rdma)
{
    const char *local = getenv("MPI_LOCALNRANKS");

    if (local && strtoull(local, NULL, 10) < tally_launcher_count(getenv) &&
        !keeps_rdma)
        setenv("UCX_RNDV_THRESH", "128k", 0);
}

tally_status tally_network_configure(bool started)
{
    tally_interface chosen;

    TALLY_TRY(tally_interface_find(getenv(TALLY_INTERFACE), &chosen));
    const bool keeps_rdma = !chosen.is_tunnel && tally_fabric_is_present();
    const bool is_one_host = tally_launcher_is_one_host(getenv);

    if (chosen.name[0]) TALLY_TRY(confine(&chosen, keeps_rdma, started));
    if (started) return TALLY_OK;
    if (is_one_host) exclude_tcp();
    /* A launcher that Tally does not know may have started other hosts. */
    if (is_one_host && !chosen.name[0] && tally_launcher_present(getenv))
        use_loopback(keeps_rdma);
    if (!chosen.name[0]) follow_routes();
    if (!chosen.name[0]) exclude_local_bridges();
    raise_ucx_eager_limit(keeps_rdma);
    return TALLY_OK;
}
