/* flags.h — --link, --hosts and --ranks-per-host, as all commands read them.
 *
 * The functions return TALLY_OPTION.  `run` has only the settings of a command line. */

#ifndef TALLY_TOOLS_CONSOLE_NETWORK_FLAGS_H
#define TALLY_TOOLS_CONSOLE_NETWORK_FLAGS_H

#include "tally/run.h"

#include "comm/network.h"
#include "plan/request/settings.h"
#include "tools/console/sizes.h"

typedef struct cli_network {
    const char *link, *hosts, *ranks_per_host; /* as given, or NULL */
    bool
        takes_counts; /* the command repeats its work for each of several numbers of hosts */
} cli_network;

#define CLI_RANKS_PER_HOST_FLAG(network)                                               \
    {                                                                                  \
        .name = "ranks-per-host", .text = &(network).ranks_per_host, .value = "N",     \
        .help = "ranks that share the link of a simulated host (1)"                    \
    }

#define CLI_LINK_HELP                                                                  \
    "bandwidth, one-way latency and optionally tcp or rdma: 10gbit,25us"

#define CLI_LINK_FLAGS(network)                                                        \
    {.name = "link", .text = &(network).link, .value = "LINK", .help = CLI_LINK_HELP}, \
        CLI_RANKS_PER_HOST_FLAG(network)

#define CLI_NETWORK_FLAGS(network)                                                     \
    {.name = "hosts",                                                                  \
     .text = &(network).hosts,                                                         \
     .value = "N",                                                                     \
     .help = "simulate this many hosts in one process"},                               \
        CLI_LINK_FLAGS(network)

static inline bool cli_network_is_given(const cli_network *n)
{
    return n->link || n->hosts || n->ranks_per_host;
}

/* The counts are ascending and distinct.  Without the flag there is none. */
tally_status cli_network_hosts(const cli_network *n, cli_sizes *hosts);

/* Without the flag, *ranks is 0. */
tally_status cli_network_ranks_per_host(const cli_network *n, uint64_t *ranks);

/* Whether --comm names the simulator, or is open and no launcher has started this process. */
bool cli_network_may_simulate(const settings *request);

/* Whether a key of the communicator is given: as --comm.KEY, or within --comm. */
bool cli_network_gives_key(const settings *request, const char *key);

/* If a flag is given, this selects the simulator, with the largest number of hosts. */
tally_status cli_network_simulate(const cli_network *n, settings *request);

/* The same, but on real ranks --link replaces the measurement of the links, as in tally launch. */
tally_status cli_network_apply(const cli_network *n, settings *request);

/* The same for a resumed run, whose communicator was `stored`, in a process without a launcher.
 * Unless --comm is given, a simulation continues, and the flags change only what they name. */
tally_status cli_network_resume(const cli_network *n, const char *stored,
                                settings *request);

/* Selects the simulator, with the CPU clock unless another is given. */
tally_status cli_network_use_cpu_clock(const cli_network *n, settings *request);

#endif
