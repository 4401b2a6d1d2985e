/* network.c — confines MPI and PyTorch's gloo to the interface in TALLY_INTERFACE, and
 * raises the eager limit of MPICH between hosts.
 *
 * launch/network.sh and launch/rank do the same for programs that start MPI themselves. */

#include "comm/transport/mpi/network.h"

#include "base/system/interface.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/settings.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char open_mpi_setting[] = "btl_tcp_if_include";

/* UCX, libfabric, MPICH's ch3, gloo and torch.distributed.rpc take an interface's name. */
static const char *const variables[] = {
    "UCX_NET_DEVICES",    "FI_TCP_IFACE",
    "FI_SOCKETS_IFACE",   "MPIR_CVAR_NEMESIS_TCP_NETWORK_IFACE",
    "GLOO_SOCKET_IFNAME", "TP_SOCKET_IFNAME"};

enum { VARIABLES = sizeof variables / sizeof *variables };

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

static tally_status confine(const tally_interface *chosen, bool started)
{
    char value[256], address[INET_ADDRSTRLEN];
    bool was_told = tally_setting_read(open_mpi_setting, value, sizeof value) ||
                    getenv(variables[0]);

    TALLY_TRY(check_same(chosen, open_mpi_setting, value));
    for (int k = 0; k < VARIABLES; k++)
        TALLY_TRY(check_same(chosen, variables[k], getenv(variables[k])));
    if (started && !was_told && tally_launcher_count(getenv) > 1)
        return TALLY_FAIL(OPTION,
                          TALLY_INTERFACE " has no effect, because the program has "
                                          "initialized MPI itself: start it with "
                                          "tally launch --interface %.64s",
                          getenv(TALLY_INTERFACE));
    tally_setting_default(open_mpi_setting, getenv(TALLY_INTERFACE));
    for (int k = 0; k < VARIABLES; k++)
        setenv(variables[k], chosen->name, 1);
    /* RDMA would bypass the interface. */
    tally_setting_exclude("pml", "ucx,cm");
    tally_setting_exclude("btl", "openib,ofi,uct,usnic");
    setenv("FI_PROVIDER", "tcp", 0);
    /* The Python package makes it PyTorch's MASTER_ADDR. */
    inet_ntop(AF_INET, &chosen->address, address, sizeof address);
    setenv("TALLY_INTERFACE_ADDRESS", address, 1);
    return TALLY_OK;
}

/* UCX's rendezvous takes several round trips: 148 ms instead of 31 for 128 KiB at a
 * latency of 20 ms.  Above 128 KiB the copies of an eager send slow a fast link down
 * (bench/results/tcp.md).  RDMA and shared memory keep UCX's own choice. */
static void raise_ucx_eager_limit(bool confined)
{
    const char *local = getenv("MPI_LOCALNRANKS");

    if (local && strtoull(local, NULL, 10) < tally_launcher_count(getenv) &&
        (confined || access("/sys/class/infiniband", F_OK) != 0))
        setenv("UCX_RNDV_THRESH", "128k", 0);
}

tally_status tally_network_configure(bool started)
{
    tally_interface chosen;

    TALLY_TRY(tally_interface_find(getenv(TALLY_INTERFACE), &chosen));
    if (chosen.name[0]) TALLY_TRY(confine(&chosen, started));
    if (!started) raise_ucx_eager_limit(chosen.name[0]);
    return TALLY_OK;
}
