/* best.h — the checkpoint that does best on held-out rows, and an early end. */

#ifndef TALLY_RUN_CHECKPOINT_BEST_H
#define TALLY_RUN_CHECKPOINT_BEST_H

#include "tally/run.h"

/* After an evaluation of the held-out rows; saved: there is a checkpoint of this step.
 * Ends the run after --early-stop epochs without a lower loss.  Collective over the
 * holders. */
tally_status tally_best_update(tally_run *run, bool saved);

/* Learns from the folder of a run that goes on which was best.  Likewise. */
tally_status tally_best_resume(tally_run *run);

#endif
