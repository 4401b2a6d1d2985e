/* baseline.h — compares the saved model with one that needs no training. */

#ifndef TALLY_RUN_HEALTH_BASELINE_H
#define TALLY_RUN_HEALTH_BASELINE_H

#include "tally/run.h"

/* Before the first step: scores the initial weights of a fine-tuning run.  Collective. */
tally_status run_baseline_begin(tally_run *run);

/* After the final evaluation: warns if the model is no better than its baseline, and says in
 * *warned on rank 0 whether it did.  Collective over the holders. */
tally_status run_baseline_check(tally_run *run, bool *warned);

#endif
