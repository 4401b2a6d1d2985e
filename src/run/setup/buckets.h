/* buckets.h — a run's gradient buckets. */

#ifndef TALLY_RUN_SETUP_BUCKETS_H
#define TALLY_RUN_SETUP_BUCKETS_H

#include "tally/run.h"

/* Sets run->plan.  Local. */
tally_status run_open_buckets(tally_run *run);

#endif
