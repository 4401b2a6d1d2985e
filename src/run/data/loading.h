/* loading.h — the group of ranks, the heartbeat and the progress messages while a run reads
 * its data. */

#ifndef TALLY_RUN_DATA_LOADING_H
#define TALLY_RUN_DATA_LOADING_H

#include "tally/run.h"

/* Calls `work`, unless `earlier` is a failure, with the ranks of the run as the thread's group
 * (data/blocks/group.h).  Returns when all ranks have finished; --timeout applies only to a
 * rank that makes no progress.  Collective, unless `alone`. */
tally_status run_loading(tally_run *run, tally_status earlier, bool alone,
                         tally_status (*work)(tally_run *run, const void *context),
                         const void *context);

/* Where this process reports the progress of runs that have no observer, such as dry runs. */
void run_loading_report_to(void (*say)(void *context, const char *message));

#endif
