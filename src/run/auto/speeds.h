/* speeds.h — what unequal speeds of the replicas mean for --strategy auto. */

#ifndef TALLY_RUN_AUTO_SPEEDS_H
#define TALLY_RUN_AUTO_SPEEDS_H

#include "plan/cost/workload.h"

/* times: the usual seconds of each replica's step, with equal batches.  Local. */
tally_status auto_compare_speeds(const tally_run *run, const double *times,
                                 late_steps late, auto_speeds *result);

/* If the hosts differ, run->comm <- a new communicator that has the fastest first, site by
 * site, and last those with slow links.  seconds: of this rank's step.  Collective. */
tally_status auto_sort_hosts(tally_run *run, double seconds);

#endif
