/* sim.h — the options of the simulated network. */

#ifndef TALLY_COMM_TRANSPORT_SIM_SIM_H
#define TALLY_COMM_TRANSPORT_SIM_SIM_H

#include "comm/comm.h"

typedef struct sim {
    uint64_t ranks, node, site;
    double alpha, beta, gap, alpha_node, beta_node, gap_node, alpha_site, beta_site;
    bool rendezvous;
} sim;

#endif
