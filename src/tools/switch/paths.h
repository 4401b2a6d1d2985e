/* paths.h — what happens to a frame between two emulated hosts: when it arrives, or
 * that it is lost.  Times are in nanoseconds. */

#ifndef TALLY_TOOLS_SWITCH_PATHS_H
#define TALLY_TOOLS_SWITCH_PATHS_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum { SWITCH_HOSTS = 100, SWITCH_PATHS = SWITCH_HOSTS * SWITCH_HOSTS };

typedef struct switch_path {
    double latency, jitter;
    double loss;          /* probability */
    double rate;          /* of its bottleneck, in bits a second; 0: it has none */
    int bottleneck;       /* paths with the same number share the rate */
    int64_t last_arrival; /* a frame never overtakes the one before it */
    uint64_t draws;       /* how many random numbers the path has used */
} switch_path;

typedef struct switch_paths {
    switch_path path[SWITCH_HOSTS][SWITCH_HOSTS];
    int64_t busy_until[SWITCH_PATHS]; /* for each bottleneck */
    int64_t min_delay;                /* of the paths that deliver frames */
} switch_paths;

/* Replaces the settings by the lines "FROM TO LATENCY JITTER LOSS BOTTLENECK RATE" of
 * `table`, whose times are in microseconds.  False if a line is not of that form. */
bool switch_paths_read(switch_paths *paths, FILE *table);

/* When a frame that entered the switch at `now` leaves it; -1 if it is dropped. */
int64_t switch_paths_arrival(switch_paths *paths, int from, int to, size_t bytes,
                             int64_t now);

#endif
