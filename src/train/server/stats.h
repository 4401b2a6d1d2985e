/* stats.h — statistics of asynchronous training: updates, staleness, workers. */

#ifndef TALLY_TRAIN_SERVER_STATS_H
#define TALLY_TRAIN_SERVER_STATS_H

#include "tally/run.h"

/* Allocates run->result.tale; reports it on rank 0. */
tally_status tally_server_stats_open(tally_run *run);
tally_status tally_server_stats_report(const tally_run *run);

#endif
