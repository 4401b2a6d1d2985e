/* speeds.h — what unequal speeds of the replicas mean for --strategy auto. */

#ifndef TALLY_RUN_AUTO_SPEEDS_H
#define TALLY_RUN_AUTO_SPEEDS_H

#include "tally/run.h"

/* The times that a step computes are relative to the slowest replica's mean with equal batches.  0: the
 * run cannot divide its work in that way. */
typedef struct auto_speeds {
    double given;    /* with the shares that the user has asked for */
    double balanced; /* with --balance added */
    double waiting;  /* what a synchronous step adds, since step times vary */
    bool differ;     /* by more than noise, between replicas or between steps */
} auto_speeds;

/* The share of steps that took much longer than usual, and what they add to the mean, in usual steps. */
typedef struct late_steps {
    double share, excess;
} late_steps;

/* times: the usual seconds of each replica's step, with equal batches.  Local. */
tally_status auto_compare_speeds(const tally_run *run, const double *times,
                                 late_steps late, auto_speeds *result);

/* If the hosts differ, run->comm <- a new communicator that has those to keep first: rank 0's, then site
 * by site the fastest, and last those with slow links.  seconds: of this rank's step.  Collective. */
tally_status auto_sort_hosts(tally_run *run, double seconds);

#endif
