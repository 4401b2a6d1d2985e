/* dataset.h — opens the data set of a run. */

#ifndef TALLY_RUN_DATASET_H
#define TALLY_RUN_DATASET_H

#include "tally/run.h"

/* Opens run->source, unless `earlier` is a failure of this rank; its schema is that of
 * an earlier run, or NULL.  Returns the first failure.  Collective,
 * whatever became of the ranks so far. */
tally_status tally_rows_open(tally_run *run, tally_status earlier, const char *schema);

/* full_batch.c: warns if the trainer would hold large data in memory; call it once the trainer is open.
 * Local. */
void run_warn_of_full_batch(const tally_run *run);

#endif
