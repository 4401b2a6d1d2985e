/* full_batch.h — warns, before large data is read, that the trainer holds all of it. */

#ifndef TALLY_RUN_DATA_FULL_BATCH_H
#define TALLY_RUN_DATA_FULL_BATCH_H

#include "tally/run.h"

/* Warns if the trainer would hold large data in memory; call it once the trainer is open.
 * Local. */
void run_warn_of_full_batch(const tally_run *run);

#endif
