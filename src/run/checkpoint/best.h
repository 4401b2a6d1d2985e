/* best.h — keeps the checkpoint with the lowest validation loss; early stopping. */

#ifndef TALLY_RUN_CHECKPOINT_BEST_H
#define TALLY_RUN_CHECKPOINT_BEST_H

#include "tally/run.h"

/* Whether the validation loss just evaluated is the lowest so far. */
bool tally_best_improves(const tally_run *run);

/* Call after evaluating the validation set; saved: this step has a checkpoint.  Ends
 * the run after --early-stop epochs without a lower loss.  Collective over the
 * checkpoint ranks. */
tally_status tally_best_update(tally_run *run, bool saved);

/* Writes the best checkpoint if it is only in memory.  Collective likewise. */
tally_status tally_best_flush(tally_run *run);

/* Reads the best score from the folder of a resumed run.  Collective likewise. */
tally_status tally_best_resume(tally_run *run);

#endif
