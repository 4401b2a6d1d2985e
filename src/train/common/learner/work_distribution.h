/* work_distribution.h — divides an optimizer's work items among the ranks, and gathers the results. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_WORK_DISTRIBUTION_H
#define TALLY_TRAIN_COMMON_LEARNER_WORK_DISTRIBUTION_H

#include "base/allocation.h"
#include "comm/collective/shards.h"
#include "comm/two_level.h"

typedef struct work_distribution {
    tally_arena arena;
    /* The items whose results this rank passes to its host: its own and those of its peers. */
    size_t count, *indices;
    tally_span *spans;
    int *owners;
    double seconds; /* predicted for the transfer between hosts */
    two_level levels;
    shard_transfer between_hosts, within_host;
} work_distribution;

/* spans: of the results.  Close *opened also after a failure.  Collective. */
tally_status work_distribution_open(work_distribution **opened, tally_comm *c,
                                    size_t count, const tally_span *spans);
void work_distribution_close(work_distribution *d); /* NULL is fine */

/* Gives each rank all results.  is_replicated: each has computed all of d->spans.  Collective. */
tally_status work_distribution_gather(work_distribution *d, bool is_replicated,
                                      tally_real *v);

typedef struct gather_seconds {
    double between_hosts, within_host;
} gather_seconds;

/* The time of a gather of so many values, of which the largest item has `max_item`. */
gather_seconds work_distribution_seconds(const tally_network *net, double values,
                                         double max_item);

#endif
