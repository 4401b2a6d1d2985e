/* cpu_clock.c — what clock=cpu charges a simulated rank: its thread's CPU time, and its messages.
 *
 * The simulator's own work, such as copying messages and switching threads, is not charged.  A
 * model of the real transport takes its place: TCP between nodes, and a copy within one.  The real
 * ranks of a single node sum in shared memory without a copy, so their messages only take the link's time.
 *
 * There is no congestion control, so a saturated link is too fast.  Waiting for a disk is free.
 * bench/cpu-clock compares this clock with real ranks. */

#include "comm/transport/sim/cpu_clock.h"

#include "base/system/clock.h"
#include "comm/transport/sim/links.h"

#include <math.h>

/* Per thread, not per rank: the trainer of a distributed optimizer has a thread of its own. */
static thread_local double last_reading;

double sim_cpu_lap(double read_cost)
{
    const double before = last_reading;

    last_reading = tally_thread_seconds();
    return fmax(0, last_reading - before - read_cost);
}

double sim_cpu_read_cost(void)
{
    enum { READINGS = 32 };

    double cost = (double)INFINITY;

    for (int i = 0; i < READINGS; i++)
        cost = fmin(cost, sim_cpu_lap(0));
    return cost;
}

sim_message_cost sim_cpu_message_cost(const sim *options, bool uses_tcp, int from,
                                      int to, size_t bytes)
{
    if (from == to || sim_node_of(options, (int)options->ranks - 1) == 0)
        return (sim_message_cost){0};
    if (sim_node_of(options, from) == sim_node_of(options, to))
        return (sim_message_cost){.copy = (double)bytes * options->beta_node};
    if (!uses_tcp) return (sim_message_cost){0};
    return (sim_message_cost){options->tcp_message, (double)bytes * options->tcp_byte};
}
