/* retransmissions.h — warns once if TCP sends many segments again during training.
 * All functions are local. */

#ifndef TALLY_RUN_HEALTH_RETRANSMISSIONS_H
#define TALLY_RUN_HEALTH_RETRANSMISSIONS_H

#include "run/training/hooks.h"

typedef struct tcp_segments {
    double sent, lost;
} tcp_segments;

typedef struct retransmission_monitor {
    step_hook hook;
    bool is_active;
    tcp_segments first; /* at the start of training */
    double due;         /* the time of the next check */
} retransmission_monitor;

/* The run borrows m until the end. */
void retransmissions_begin(retransmission_monitor *m, tally_run *run);
void retransmissions_end(retransmission_monitor *m, tally_run *run);

#endif
