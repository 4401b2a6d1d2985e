/* network.h — the network on which the hosts of a job reach each other. */

#ifndef TALLY_CLI_LAUNCH_NETWORK_H
#define TALLY_CLI_LAUNCH_NETWORK_H

#include "cli/launch/shell.h"

#include <net/if.h>
#include <netinet/in.h>

enum { MAX_PEERS = 16 };

/* Each text may be "". */
typedef struct launch_network {
    char selection[64];            /* an interface or subnet that all hosts have */
    char device[IF_NAMESIZE];      /* the interface of --interface on this host */
    char address[INET_ADDRSTRLEN]; /* at which the others reach this host */
    char peers[(MAX_PEERS + 1) * INET_ADDRSTRLEN]; /* for TALLY_PEERS */
    bool is_configured;      /* mpirun's own settings select the interfaces */
    bool has_remote_command; /* in ssh's configuration of a host */
    bool is_tunnel;          /* --interface names a VPN */
} launch_network;

/* Resolves names, which may block, but sends nothing to the hosts. */
tally_status network_choose(launch_network *n, const mpi_launcher *l,
                            const allocation *a, const remote_shell *shell);

#endif
