/* stats.h — statistics of asynchronous training: updates, staleness, workers. */

#ifndef TALLY_TRAIN_SERVER_STATS_H
#define TALLY_TRAIN_SERVER_STATS_H

#include "tally/run.h"

/* Allocates result->tale. */
tally_status tally_server_stats_open(tally_result *result, int workers);

/* Counts a push of worker w, of staleness tau. */
void tally_server_stats_count(tally_tale *t, tally_worker_tale *w, uint64_t tau);

/* For rank 0.  codec: a spec. */
tally_status tally_server_stats_report(const tally_tale *t, const char *codec,
                                       const tally_observer *o);

#endif
