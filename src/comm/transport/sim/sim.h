/* sim.h — the options of the simulated network. */

#ifndef TALLY_COMM_TRANSPORT_SIM_SIM_H
#define TALLY_COMM_TRANSPORT_SIM_SIM_H

#include "comm/comm.h"

typedef struct sim {
    uint64_t ranks, node, site;
    double alpha, beta, gap, alpha_node, beta_node, gap_node, alpha_site, beta_site;
    bool rendezvous;
    char *speeds;
} sim;

/* speeds[r] <- the factor on the speed of rank r, for all ranks.  Returns TALLY_OPTION. */
tally_status sim_parse_speeds(const sim *options, double *speeds);

/* That factor for this rank; 1 unless it is simulated.  tally_spend divides by it. */
double sim_speed_of(const tally_comm *c);

#endif
