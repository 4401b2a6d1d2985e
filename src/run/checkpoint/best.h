/* best.h — the lowest validation loss, early stopping, and OUT/best.
 *
 * Unless it says otherwise, a function is collective over the checkpoint ranks. */

#ifndef TALLY_RUN_CHECKPOINT_BEST_H
#define TALLY_RUN_CHECKPOINT_BEST_H

#include "tally/run.h"

/* Whether the model that was just validated belongs in OUT/best.  Local. */
bool tally_best_improves(const tally_run *run);

/* Records that validation, and ends the run after --early-stop epochs without a lower loss.  Local. */
void tally_best_update(tally_run *run);

/* At the end of a run: the step of the model that early stopping has chosen, or 0.  Local. */
uint64_t tally_best_chosen_step(const tally_run *run);

/* Before a checkpoint is saved: adds the record to its description.  Local. */
void tally_best_describe(const tally_run *run);

/* Makes OUT/best from the saved checkpoint of the best model, unless that is done. */
tally_status tally_best_publish(tally_run *run);

/* The same, but a failure of the disk is a warning: the checkpoint stays pinned for the next call. */
tally_status tally_best_try_publish(tally_run *run);

/* Restores the record from the loaded checkpoint, and repairs OUT/best. */
tally_status tally_best_resume(tally_run *run);

#endif
