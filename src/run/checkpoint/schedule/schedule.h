/* schedule.h — which epochs end with a checkpoint, or without a run folder with its checks. */

#ifndef TALLY_RUN_CHECKPOINT_SCHEDULE_SCHEDULE_H
#define TALLY_RUN_CHECKPOINT_SCHEDULE_SCHEDULE_H

#include "tally/run.h"

typedef struct checkpoint_schedule {
    uint64_t last_step; /* of the last checkpoint, or where this process began */
    double last_time;   /* when training went on after it */
    uint64_t next_step; /* epochs that end earlier are skipped; the same on all ranks */
} checkpoint_schedule;

void checkpoint_schedule_begin(checkpoint_schedule *s, const tally_run *run);

/* Whether the epoch that has just ended gets no checkpoint.  Local. */
bool checkpoint_schedule_skips(const checkpoint_schedule *s, const tally_run *run);

/* After a checkpoint that has interrupted training for `cost` seconds.  Collective over the
 * checkpoint ranks. */
tally_status checkpoint_schedule_plan(checkpoint_schedule *s, const tally_run *run,
                                      double cost);

#endif
