/* firewall.c — whether the other hosts can connect to this one, as MPI's daemons must.
 *
 * They have no Tally yet, so bash connects to a port that is open during the check.  Nothing is read
 * from it. */

#include "cli/launch/firewall.h"

#include "base/system/running_clock.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A gateway's sshd drops logins beyond ten at a time. */
enum { MAX_LOGINS = 8, BLOCKED_CODE = 86, TICK_MS = 10 };

static const double login_seconds = 10;

/* The firewall may admit just the ports or the address that mpirun has been given. */
static bool has_own_endpoint(const mpi_launcher *l)
{
    static const char *const ranges[] = {
        "MPIEXEC_PORT_RANGE",       "MPIEXEC_PORTRANGE",    "MPICH_PORT_RANGE",
        "MPIR_CVAR_CH3_PORT_RANGE", "MPIR_CVAR_PORT_RANGE", "MPIR_PARAM_PORT_RANGE",
        "I_MPI_PORT_RANGE"};

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (variable_text(ranges[i])) return true;
    return request_option(l->request, "localhost") ||
           launcher_parameter(l,
                              "oob_tcp_static_ipv4_ports oob_tcp_dynamic_ipv4_ports "
                              "prte_static_ipv4_ports prte_dynamic_ipv4_ports",
                              NULL);
}

/* Adds the addresses that mpirun may offer to its daemons. */
static void add_addresses(command_line *c, const launch_plan *p)
{
    char text[HOST_NAME_BYTES] = "";
    struct ifaddrs *all;
    struct sockaddr_in address;

    if (p->network.address[0]) command_add(c, "%s", p->network.address);
    if (p->network.selection[0] || getifaddrs(&all) != 0) return;
    if (gethostname(text, sizeof text - 1) == 0) command_add(c, "%s", text);
    for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
        if (!a->ifa_addr || a->ifa_addr->sa_family != AF_INET ||
            !(a->ifa_flags & IFF_UP))
            continue;
        memcpy(&address, a->ifa_addr, sizeof address);
        command_add(c, "%s", inet_ntop(AF_INET, &address.sin_addr, text, sizeof text));
    }
    freeifaddrs(all);
}

static double connect_seconds(const launch_plan *p)
{
    return ceil(fmax(p->request->start_timeout / 6, 2));
}

/* The script goes to standard input, past the login shell's rules for quotes.  It ends with the
 * first connection that succeeds. */
static void start_probe(child *probe, const launch_plan *p, const char *host, int port)
{
    SCOPED_COMMAND command = {0};
    SCOPED_COMMAND addresses = {0};
    TALLY_SCOPED_STRBUF text = {0};

    add_addresses(&addresses, p);
    shell_command(&p->shell, host, NULL, &command);
    command_add(&command, "sh");
    if (!addresses.count || child_start(probe, &command, CHILD_DIALOG, SIGKILL)) return;
    const sighandler_t before = signal(SIGPIPE, SIG_IGN);

    dprintf(probe->in,
            "exec >/dev/null 2>&1; timeout 9 bash --norc -c : || exit 0\n"
            "for a in %s; do\n"
            "  timeout %.0f bash --norc -c ': <\"/dev/tcp/$0/%d\" && echo' \"$a\" &\n"
            "done | read -r line || exit %d\n",
            command_quote(&addresses, &text), connect_seconds(p), port, BLOCKED_CODE);
    signal(SIGPIPE, before);
    close(probe->in);
}

static bool is_blocked(child *probe, double deadline)
{
    if (!probe->pid) return false;
    while (!child_has_ended(probe) && tally_running_seconds() < deadline)
        poll(NULL, 0, TICK_MS);
    close(probe->out);
    child_kill(probe);
    return probe->ended && probe->code == BLOCKED_CODE;
}

static size_t count_blocked(const launch_plan *p, int port)
{
    const host_list *list = &p->hosts.list;
    size_t blocked = 0;

    for (size_t first = 0; first < list->count; first += MAX_LOGINS) {
        const double deadline =
            tally_running_seconds() + login_seconds + connect_seconds(p);
        const listed_host *hosts = list->hosts + first;
        child probes[MAX_LOGINS] = {0};

        for (size_t i = 0; i < MAX_LOGINS && first + i < list->count; i++)
            if (!host_name_is_local(hosts[i].name))
                start_probe(&probes[i], p, hosts[i].name, port);
        for (size_t i = 0; i < MAX_LOGINS; i++) {
            if (!is_blocked(&probes[i], deadline)) continue;
            fprintf(stderr,
                    "tally launch: host %s cannot connect to this host (TCP port %d)\n",
                    hosts[i].name, port);
            blocked++;
        }
    }
    return blocked;
}

tally_status firewall_check(const launch_plan *p)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t length = sizeof address;
    size_t blocked = 0;

    if (has_own_endpoint(&p->launcher)) return TALLY_OK;
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (listener < 0) return TALLY_OK;
    if (p->network.selection[0])
        inet_pton(AF_INET, p->network.address, &address.sin_addr);
    if (bind(listener, (const struct sockaddr *)&address, length) == 0 &&
        listen(listener, SOMAXCONN) == 0 &&
        getsockname(listener, (struct sockaddr *)&address, &length) == 0)
        blocked = count_blocked(p, ntohs(address.sin_port));
    close(listener);
    if (!blocked || (p->request->elastic && blocked < p->hosts.list.count))
        return TALLY_OK;
    return TALLY_FAIL(
        NETWORK,
        "mpirun needs TCP connections from all hosts, so nothing was copied; admit them in the firewall, "
        "select a VPN with --interface, or launch from one of the hosts");
}
