/* cpu_clock.h — what clock=cpu charges a simulated rank: its thread's CPU time, and its messages. */

#ifndef TALLY_COMM_TRANSPORT_SIM_CPU_CLOCK_H
#define TALLY_COMM_TRANSPORT_SIM_CPU_CLOCK_H

#include "comm/transport/sim/sim.h"

/* CPU seconds that one reading of the clock takes. */
double sim_cpu_read_cost(void);

/* CPU seconds of this thread since its last call, or since it began, less read_cost. */
double sim_cpu_lap(double read_cost);

/* CPU seconds of a message at each of its ends. */
typedef struct sim_message_cost {
    double fixed; /* before the first byte leaves, and after the last has arrived */
    double copy;  /* overlaps with the transfer */
} sim_message_cost;

sim_message_cost sim_cpu_message_cost(const sim *options, bool uses_tcp, int from,
                                      int to, size_t bytes);

#endif
