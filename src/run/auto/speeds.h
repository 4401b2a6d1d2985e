/* speeds.h — what unequal speeds of the replicas mean for --strategy auto. */

#ifndef TALLY_RUN_AUTO_SPEEDS_H
#define TALLY_RUN_AUTO_SPEEDS_H

#include "tally/run.h"

/* The time that a step computes, relative to the slowest replica's with equal batches.  0: the run
 * cannot divide its work in that way. */
typedef struct auto_speeds {
    double given;        /* with the shares that the user has asked for */
    double balanced;     /* with --balance added */
    double asynchronous; /* if no replica waits for another */
} auto_speeds;

/* seconds: of a step of each replica, with equal batches.  Local. */
tally_status auto_compare_speeds(const tally_run *run, const double *seconds,
                                 auto_speeds *result);

#endif
