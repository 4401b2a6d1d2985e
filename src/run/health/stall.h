/* stall.h — what a run does about ranks that do not come. */

#ifndef TALLY_RUN_HEALTH_STALL_H
#define TALLY_RUN_HEALTH_STALL_H

#include "tally/run.h"

/* Of run->comm, for its `stalled`; context: the run.  Tells of one wait, or has all ranks
 * asked.  Local. */
void tally_stall_report(void *run, tally_comm *c, int peer, int tag, double seconds);

/* Has threads look after the ranks of run->comm, by the run's options.  Collective. */
tally_status tally_stall_watch(tally_run *run);

#endif
