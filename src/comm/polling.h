/* polling.h — how long a waiting rank polls before it gives up its CPU. */

#ifndef TALLY_COMM_POLLING_H
#define TALLY_COMM_POLLING_H

#include "kernels/machine/topology.h"

/* Seconds after which a wait yields its CPU, and after which it always may sleep. */
#define TALLY_POLL_SHORT 50e-6
#define TALLY_POLL_LONG  1e-3

/* The CPUs that `mine` has to itself, below 1 if ranks outnumber them.  `all` are the places
 * of the job's ranks, `mine` included; ranks_on_host share its quota. */
double tally_polling_cpus(const tally_cpu_place *mine, const tally_cpu_place *all,
                          int count, int ranks_on_host);

/* Records that number for this process. */
void tally_polling_set_cpus(double cpus);

/* Seconds after which a wait for another host sleeps: TALLY_POLL_LONG, or TALLY_POLL_SHORT if
 * this process has more compute threads than CPUs. */
double tally_polling_seconds(void);

/* Records that a message was posted or completed, or that a step in shared memory was taken. */
void tally_polling_progress(void);

/* The state of a waiting loop; zeroed at its start. */
typedef struct tally_idle {
    uint64_t progress;
    double seconds, last_poll;
} tally_idle;

/* Called once per poll.  Returns the seconds of waiting since this process last made progress. */
double tally_idle_seconds(tally_idle *idle, double now);

/* Between two polls: yields the CPU while `idle` seconds are below `limit`, and else sleeps. */
void tally_polling_pause(double idle, double limit);

#endif
