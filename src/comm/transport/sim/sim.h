/* sim.h — the options of the simulated network. */

#ifndef TALLY_COMM_TRANSPORT_SIM_SIM_H
#define TALLY_COMM_TRANSPORT_SIM_SIM_H

#include "comm/comm.h"

typedef struct sim {
    uint64_t ranks, node;
    double alpha, beta, alpha_node, beta_node;
    bool rendezvous;
} sim;

#endif
