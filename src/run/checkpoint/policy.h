/* policy.h — what a run keeps: its checkpoints, when they are written and read. */

#ifndef TALLY_RUN_CHECKPOINT_POLICY_H
#define TALLY_RUN_CHECKPOINT_POLICY_H

#include "tally/run.h"

#include "run/checkpoint/folder.h"

/* Of run->state, which every checkpoint holds. */
enum { LOSS_SUM, COUNT, STEP_SAMPLES, VALIDATE };

enum { TALLY_POLICY_PARTS = 12 };

/* What a checkpoint of this run holds, and where: parts belong to the caller.  Local. */
tally_checkpoint tally_policy_describe(tally_run *run,
                                       tally_part parts[TALLY_POLICY_PARTS]);

/* The same, with all of it up to date.  Collective over the holders. */
tally_status tally_policy_collect(tally_run *run, tally_part parts[TALLY_POLICY_PARTS],
                                  tally_checkpoint *what);

/* Checks the weights and, with a run folder, saves them.  Collective over the holders.
 */
tally_status tally_policy_save(tally_run *run);

/* Loads the newest whole checkpoint of run->folder into the run.  Collective. */
tally_status tally_policy_resume(tally_run *run);

/* At the end: what was kept is where the run was told to leave it, or is saved beside.
 * Collective over the holders. */
tally_status tally_policy_check_folder(tally_run *run);

/* The weights as everyone is to read them; see tally/mix.h.  The buffers that go with
 * them are run->learner->buffers.mean.  Collective over the holders. */
tally_status tally_policy_weights(tally_run *run, tally_real **w);

/* Whether replicas that differ are to be made equal again. */
bool tally_policy_resyncs(const tally_run *run);

/* Tells of something kept that the run goes on without; why: what was found.  Local. */
void tally_policy_warn(const tally_run *run, const char *what, const char *why);

#endif
