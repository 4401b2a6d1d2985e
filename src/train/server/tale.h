/* tale.h — what came of a run whose ranks go on alone, in numbers and in words. */

#ifndef TALLY_TRAIN_SERVER_TALE_H
#define TALLY_TRAIN_SERVER_TALE_H

#include "tally/run.h"

/* Room for run->result.tale; tells of it on rank 0. */
tally_status tally_tale_open(tally_run *run);
tally_status tally_tale_tell(const tally_run *run);

#endif
