/* simulated_team.h — one core stands in for the threads of a large node. */

#ifndef TALLY_KERNELS_MACHINE_SIMULATED_TEAM_H
#define TALLY_KERNELS_MACHINE_SIMULATED_TEAM_H

#include <stddef.h>

/* From now on, a thread of this process runs all parts of its parallel regions itself, and
 * tally_thread_seconds advances by their critical path.  The parts share `bandwidth` bytes per
 * second of memory traffic, which may be INFINITY.  0 ends the simulation.  Returns the value that
 * was set before. */
double simulated_team_set(double bandwidth);
bool simulated_team_is_active(void);

/* Says that this thread's time will be divided by `speed`, which must not speed up the memory. */
void simulated_team_set_speed(double speed);

/* Says whether the current region of this thread streams its data from memory. */
void simulated_team_set_streaming(bool is_streaming);

/* Sums over the regions of this thread, in seconds. */
typedef struct simulated_team_totals {
    double work;  /* of all parts */
    double path;  /* that was charged */
    double stall; /* the part of the path that is due to the memory bandwidth */
    size_t regions;
} simulated_team_totals;

simulated_team_totals simulated_team_read_totals(void);

/* These implement team.h.  The second returns false outside a simulated region. */
void simulated_team_share(size_t parts, void (*work)(void *context, size_t part),
                          void *context);
bool simulated_team_take(size_t *task);

#endif
