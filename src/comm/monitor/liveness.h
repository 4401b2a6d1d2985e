/* liveness.h — whether a rank makes progress, and when it last heard the others' heartbeats. */

#ifndef TALLY_COMM_MONITOR_LIVENESS_H
#define TALLY_COMM_MONITOR_LIVENESS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

enum { HEARTBEATS_PER_STALL_TIMEOUT = 10 };

typedef struct liveness {
    /* The rank sets these. */
    clockid_t cpu_clock;
    _Atomic uint64_t received; /* changes with each message */
    _Atomic int receivers;     /* the first so many ranks get heartbeats */
    _Atomic double period;     /* between heartbeats */

    /* The watchdog sets these.  Uptime leaves out the pauses of this process, in which it cannot
     * have heard anybody. */
    _Atomic double uptime;
    /* heard: owned: the uptime at each rank's last heartbeat; 0: none. */
    _Atomic double *heard;
    uint64_t last_received;
    double last_cpu, last_heartbeat;
    double active;     /* when the rank last used the CPU, or waited for a message */
    double progressed; /* when it last computed, or received a message */
} liveness;

/* Follows the calling thread, or all threads of the process.  False: no memory. */
bool liveness_open(liveness *l, int ranks, bool whole_process);
void liveness_close(liveness *l);

/* Updates `active` and `progressed`.  Returns whether a heartbeat is due. */
bool liveness_tick(liveness *l, bool waits);

/* Seconds since that rank's last heartbeat; negative if none has arrived yet. */
double liveness_silence(const liveness *l, int rank);

#endif
