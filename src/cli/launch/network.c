/* network.c — the network on which the hosts of a job reach each other.
 *
 * Left alone, MPI uses every interface, and hangs on one that leads nowhere, such as Docker's
 * bridge.  The addresses that ssh connects to are known to work.  If they lie in one subnet of this
 * host, that is selected.  In any case each rank gets some of them, and uses the interfaces of its
 * routes to them (comm/transport/mpi/network.c). */

#include "cli/launch/network.h"

#include "base/system/clock.h"
#include "base/system/route.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

static const double resolve_seconds = 5;

static const char interface_parameters[] =
    "btl_tcp_if_include btl_tcp_if_exclude oob_tcp_if_include "
    "oob_tcp_if_exclude prte_if_include prte_if_exclude";

/* The name may be an alias in ssh's configuration. */
static bool resolve(launch_network *n, const remote_shell *shell, const char *host,
                    struct in_addr *address)
{
    SCOPED_COMMAND ask = {0};
    TALLY_SCOPED_STRBUF configuration = {0};
    char name[HOST_NAME_BYTES];
    struct addrinfo *found;
    struct sockaddr_in first;

    snprintf(name, sizeof name, "%s", host_without_user(host));
    if (inet_pton(AF_INET, name, address) == 1) return true;
    command_add_all(&ask, shell->command.words, shell->command.count);
    command_add_split(&ask, "-G -T");
    command_add(&ask, "%s", host);
    if (shell->is_ssh && !command_capture(&ask, resolve_seconds, &configuration)) {
        const char *line = strstr(configuration.at, "\nhostname ");

        n->has_remote_command |= strstr(configuration.at, "\nremotecommand ") != NULL;
        if (line && sscanf(line, " hostname %255s", name) != 1) return false;
    }
    if (getaddrinfo(name, NULL, &(struct addrinfo){.ai_family = AF_INET}, &found) != 0)
        return false;
    memcpy(&first, found->ai_addr, sizeof first);
    freeaddrinfo(found);
    *address = first.sin_addr;
    return true;
}

typedef struct peer {
    const char *name;
    struct in_addr address;
    tally_route route;
} peer;

/* The first of the other hosts to which there is a route.  Returns whether they are all. */
static bool find_peers(launch_network *n, const host_list *list,
                       const remote_shell *shell, peer *peers, size_t *count)
{
    const double deadline = tally_monotonic_seconds() + resolve_seconds;
    bool all = true;

    for (size_t i = 0; i < list->count; i++) {
        peer p = {list->hosts[i].name};

        if (host_name_is_local(p.name)) continue;
        if (*count == MAX_PEERS || tally_monotonic_seconds() > deadline) return false;
        if (resolve(n, shell, p.name, &p.address) &&
            tally_route_to(p.address, &p.route))
            peers[(*count)++] = p;
        else
            all = false;
    }
    return all;
}

static tally_status take_interface(launch_network *n, const mpi_launcher *l,
                                   const peer *peers, size_t count)
{
    const char *text = l->request->interface;
    tally_interface chosen;

    /* A parameter file, which may be the site's, is overridden. */
    if (n->is_configured &&
        (launcher_is_hydra(l) || launcher_parameter_is_given(l, interface_parameters)))
        return TALLY_FAIL(
            OPTION, "--interface %s: %s too; remove one", text,
            launcher_is_hydra(l)
                ? "-iface or -localhost is given"
                : "an option or variable sets if_include or if_exclude for Open MPI");
    TALLY_TRY(tally_interface_find(text, &chosen));
    snprintf(n->selection, sizeof n->selection, "%s", text);
    n->is_tunnel = chosen.is_tunnel;
    snprintf(n->device, sizeof n->device, "%s", chosen.name);
    inet_ntop(AF_INET, &chosen.address, n->address, sizeof n->address);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(peers[i].route.interface.name, chosen.name) == 0) continue;
        fprintf(
            stderr,
            "tally launch: WARNING: ssh reaches %s outside %s: name the hosts by their addresses on %s\n",
            peers[i].name, chosen.name, chosen.name);
        break;
    }
    return TALLY_OK;
}

static void take_routes(launch_network *n, const peer *peers, size_t count, bool all)
{
    const struct in_addr own = peers[0].route.interface.address;
    const uint32_t mask = peers[0].route.mask;
    const struct in_addr subnet = {own.s_addr & mask};
    bool one_route = all, one_subnet = all && !n->is_configured;
    char text[INET_ADDRSTRLEN];
    size_t used = 0;

    for (size_t i = 0; i < count; i++) {
        one_route &= peers[i].route.interface.address.s_addr == own.s_addr;
        one_subnet &= (peers[i].address.s_addr & mask) == subnet.s_addr;
        tally_text_append(n->peers, sizeof n->peers, &used, "%s,",
                          inet_ntop(AF_INET, &peers[i].address, text, sizeof text));
    }
    tally_text_append(n->peers, sizeof n->peers, &used, "%s",
                      inet_ntop(AF_INET, &own, text, sizeof text));
    if (one_route && !n->is_configured) memcpy(n->address, text, sizeof text);
    if (one_subnet)
        snprintf(n->selection, sizeof n->selection, "%s/%d",
                 inet_ntop(AF_INET, &subnet, text, sizeof text),
                 __builtin_popcount(mask));
}

static bool is_configured(const mpi_launcher *l)
{
    if (launcher_is_hydra(l))
        return request_option(l->request, "iface localhost") ||
               variable_text("HYDRA_IFACE");
    return launcher_is_open_mpi(l) && launcher_parameter(l, interface_parameters, NULL);
}

tally_status network_choose(launch_network *n, const mpi_launcher *l,
                            const allocation *a, const remote_shell *shell)
{
    peer peers[MAX_PEERS];
    size_t count = 0;

    *n = (launch_network){.is_configured = is_configured(l)};
    /* The names of Slurm's nodes need not be host names. */
    const bool all =
        !allocation_in_slurm() && find_peers(n, &a->list, shell, peers, &count);

    if (l->request->interface) return take_interface(n, l, peers, count);
    if (count) take_routes(n, peers, count, all && a->is_complete);
    return TALLY_OK;
}
