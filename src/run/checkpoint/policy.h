/* policy.h — what a run's checkpoints contain, and how they are saved and resumed. */

#ifndef TALLY_RUN_CHECKPOINT_POLICY_H
#define TALLY_RUN_CHECKPOINT_POLICY_H

#include "tally/run.h"

#include "run/checkpoint/folder.h"

/* The slots of run->state, which every checkpoint holds. */
enum { LOSS_SUM, COUNT, STEP_SAMPLES, VALIDATE };

enum { TALLY_POLICY_PARTS = 14 };

/* Describes the contents of a checkpoint of this run.  The result points into parts.
 * Local. */
tally_checkpoint tally_policy_describe(tally_run *run,
                                       tally_part parts[TALLY_POLICY_PARTS]);

/* Checks the weights, and saves a checkpoint if the run has a folder.  Collective over
 * the checkpoint ranks. */
tally_status tally_policy_save(tally_run *run);

/* For a step that may have the best validation loss: copies its checkpoint for tally_policy_validated,
 * or else saves it now and sets *saved.  Collective over the checkpoint ranks. */
tally_status tally_policy_defer(tally_run *run, bool *saved);

/* After a validation: keeps the best model, and may stop the run early.  Collective likewise. */
tally_status tally_policy_validated(tally_run *run);

/* Writes the best checkpoint if it is only in memory.  Collective likewise. */
tally_status tally_policy_flush(tally_run *run);

/* Loads the newest intact checkpoint of run->folder into the run.  Collective. */
tally_status tally_policy_resume(tally_run *run);

/* At the end of a run: checks that its folder still exists, and otherwise saves the
 * state in a new one; completes OUT/best and the metrics.  Collective over the checkpoint ranks. */
tally_status tally_policy_check_folder(tally_run *run);

/* Returns the weights to evaluate and save; see tally/mix.h.  Their buffers are
 * run->learner->buffers.mean.  serving: NULL if a server must stay at this step.  Collective over the
 * checkpoint ranks. */
tally_status tally_policy_weights(tally_run *run, const struct trainer_serving *serving,
                                  tally_real **w);

/* Whether replicas that have diverged are to be resynchronized. */
bool tally_policy_resyncs(const tally_run *run);

#endif
