/* batch_shares.h — each replica's part of the global batch, where the parts are unequal. */

#ifndef TALLY_TRAIN_COMMON_BALANCE_BATCH_SHARES_H
#define TALLY_TRAIN_COMMON_BALANCE_BATCH_SHARES_H

#include "tally/run.h"

#include "base/shares/shares.h"

/* Followed by the replica; its value holds after so many completed steps. */
#define BATCH_SHARE_METRIC "balance/samples/"

/* The division of the global batch, which is the same on all ranks.  run/balance/batch.c
 * creates it, and owns the arrays. */
typedef struct batch_shares {
    tally_items samples; /* the global batch, and the bounds of a share */
    uint64_t *counts;    /* of each replica in a full step */
    bool is_measured;    /* balancer.c changes them */
    bool is_logged;
    /* The changes that a repeated run has still to make: a step, then the counts. */
    const uint64_t *changes;
    size_t change_count;
} batch_shares;

void batch_shares_set(batch_shares *s, const uint64_t *counts);

/* Makes the changes that are due at run->step, and logs new shares.  Local. */
tally_status batch_shares_begin_step(batch_shares *s, tally_run *run);

/* A replica's positions among the `count` samples of a step.  It has at most its share for each
 * global batch that they fill or begin. */
tally_span batch_shares_span(const batch_shares *s, uint64_t count, int replica);

/* The most samples that any replica has of those. */
uint64_t batch_shares_largest(const batch_shares *s, uint64_t count);

/* The samples of some replicas in a full step. */
uint64_t batch_shares_sum(const batch_shares *s, tally_span replicas);

#endif
