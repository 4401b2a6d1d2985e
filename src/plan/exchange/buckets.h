/* buckets.h — the size of the gradient buckets. */

#ifndef TALLY_PLAN_EXCHANGE_BUCKETS_H
#define TALLY_PLAN_EXCHANGE_BUCKETS_H

#include "tally/run.h"

/* *bytes <- the size of a bucket; 0 if a component needs the whole vector at once. */
tally_status plan_bucket_bytes(const tally_config *o, bool may_overlap_muon,
                               size_t *bytes);

#endif
