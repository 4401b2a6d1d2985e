/* stats.h — what came of a run whose ranks go on alone, in numbers and in words. */

#ifndef TALLY_TRAIN_SERVER_STATS_H
#define TALLY_TRAIN_SERVER_STATS_H

#include "tally/run.h"

/* Room for run->result.tale; tells of it on rank 0. */
tally_status tally_server_stats_open(tally_run *run);
tally_status tally_server_stats_report(const tally_run *run);

#endif
