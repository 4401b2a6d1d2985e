/* replication.h — whether each rank does all of an optimizer's work itself, or receives most. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_REPLICATION_H
#define TALLY_TRAIN_COMMON_LEARNER_REPLICATION_H

#include "comm/collective/records/fold.h"
#include "train/common/learner/work_distribution.h"

/* The arguments of tally_oracle's deal, and how they are distributed. */
typedef struct work_items {
    tally_status (*work)(void *of, size_t i);
    void *of;
    const work_distribution *distribution;
    const tally_real *v;
} work_items;

/* Zeroed, it distributes the work. */
typedef struct work_replication {
    bool is_allowed; /* an item gives the same result wherever it is computed */
    bool is_on;
    int trials;
    /* seconds: the shortest so far: of this rank's items, and of the others. */
    double seconds[2];
    tally_record_fold samples; /* during the trials */
} work_replication;

/* Computes this rank's items, and all others if r->is_on afterwards.  Collective. */
tally_status work_replication_compute(work_replication *r, tally_comm *c,
                                      const work_items *items);
void work_replication_close(work_replication *r);

#endif
