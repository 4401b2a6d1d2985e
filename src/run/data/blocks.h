/* blocks.h — gets the blocks that a rank reads in block order, so that no step waits for them. */

#ifndef TALLY_RUN_DATA_BLOCKS_H
#define TALLY_RUN_DATA_BLOCKS_H

#include "tally/run.h"

/* After the batch shares are opened, and before anything reads samples.  Collective. */
tally_status run_prepare_blocks(tally_run *run);

#endif
