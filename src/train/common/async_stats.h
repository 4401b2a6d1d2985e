/* async_stats.h — statistics of the parameter server and of Hogwild: updates, staleness, workers. */

#ifndef TALLY_TRAIN_COMMON_ASYNC_STATS_H
#define TALLY_TRAIN_COMMON_ASYNC_STATS_H

#include "tally/run.h"

/* What result->tale points into; the public part has a fixed size. */
typedef struct server_stats {
    tally_tale tale;
    uint64_t updates; /* of the weights, in this process */
} server_stats;

/* t: from tally_server_stats_open. */
static inline uint64_t tally_server_stats_updates(const tally_tale *t)
{
    return ((const server_stats *)t)->updates;
}

static inline void tally_server_stats_set_updates(tally_tale *t, uint64_t updates)
{
    ((server_stats *)t)->updates = updates;
}

/* Allocates result->tale. */
tally_status tally_server_stats_open(tally_result *result, int workers);

/* Counts a push of worker w, of staleness tau. */
void tally_server_stats_count(tally_tale *t, tally_worker_tale *w, uint64_t tau);

/* A worker's part of all samples that were computed. */
double tally_server_stats_share(const tally_tale *t, const tally_worker_tale *w);

/* The mean staleness without the pushes of rank 0, which cross no link. */
double tally_server_stats_remote_staleness(const tally_tale *t);

/* Reports the server's statistics on rank 0.  codec: a spec. */
tally_status tally_server_stats_report(const tally_tale *t, const char *codec,
                                       const tally_observer *o);

#endif
