/* buckets.h — the size of a run's gradient buckets. */

#ifndef TALLY_RUN_SETUP_BUCKETS_H
#define TALLY_RUN_SETUP_BUCKETS_H

#include "tally/run.h"

/* *bytes <- the size of a bucket; 0 if a component needs the whole vector at once. */
tally_status run_bucket_bytes(const tally_config *o, size_t *bytes);

/* Sets run->plan.  Local. */
tally_status run_open_buckets(tally_run *run);

#endif
