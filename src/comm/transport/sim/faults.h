/* faults.h — the random delays and the fault of a simulated run. */

#ifndef TALLY_COMM_TRANSPORT_SIM_FAULTS_H
#define TALLY_COMM_TRANSPORT_SIM_FAULTS_H

#include "comm/transport/sim/sim.h"

#include <stdio.h>

typedef enum sim_fault_kind {
    SIM_NO_FAULT,
    SIM_STOP,
    SIM_FREEZE,
    SIM_KILL
} sim_fault_kind;

typedef struct sim_fault {
    sim_fault_kind kind;
    int rank;
    uint64_t message; /* it occurs before the rank sends this one, counted from 1 */
    double seconds;   /* of a freeze */
} sim_fault;

/* Returns TALLY_OPTION. */
tally_status sim_fault_parse(const sim *options, sim_fault *fault);

bool sim_has_fault(const tally_comm *c);

/* The rank of the whole job that has the fault; 0 if there is none, or c is not simulated. */
int sim_fault_rank(const tally_comm *c);

/* Print on standard error that it occurs now, or that its rank has sent too few messages. */
void sim_fault_announce(const sim_fault *fault);
void sim_fault_warn_unreached(const sim_fault *fault, uint64_t sent);

/* Seconds for which a rank pauses before a message, and for which its link does. */
typedef struct sim_jitter {
    double rank, link;
} sim_jitter;

/* Zero if the seed is. */
sim_jitter sim_draw_jitter(uint64_t seed, int rank, uint64_t message);

/* Prints a line about the delays, if c is simulated with a seed. */
void sim_print_jitter(FILE *to, const tally_comm *c);

#endif
