/* links.h — the links of the simulated network, and when they are busy. */

#ifndef TALLY_COMM_TRANSPORT_SIM_LINKS_H
#define TALLY_COMM_TRANSPORT_SIM_LINKS_H

#include "comm/network.h"
#include "comm/transport/sim/sim.h"

typedef struct sim_links {
    const sim *options;
    tally_network network;
    struct sim_port *ranks, *nodes, *sites; /* owned */
} sim_links;

typedef struct sim_transfer {
    double left, arrival; /* of the last byte */
} sim_transfer;

/* The printf format of the name of a node. */
#define SIM_HOST_NAME "sim-%d"

/* The network that the options describe, as a measurement would find it. */
tally_network sim_network_of(const sim *options);

int sim_node_of(const sim *options, int rank);
int sim_site_of(const sim *options, int rank);

tally_status sim_links_open(sim_links *l, const sim *options);
void sim_links_close(sim_links *l);

/* Nothing leaves that rank for so many seconds, after what it has sent so far. */
void sim_links_stall(sim_links *l, int rank, double now, double seconds);

/* Sends a message at the time `now`, which never decreases. */
sim_transfer sim_links_send(sim_links *l, int from, int to, size_t bytes, double now);

#endif
