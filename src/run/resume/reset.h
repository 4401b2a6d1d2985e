/* reset.h — loads a checkpoint without the state that changed options have outdated (resume/changes.h). */

#ifndef TALLY_RUN_RESUME_RESET_H
#define TALLY_RUN_RESUME_RESET_H

#include "plan/resume/changes.h"
#include "run/checkpoint/folder.h"

/* In a description: tally_learner.optimizer_start. */
#define OPTIMIZER_START_KEY "optimizer_start"

typedef struct state_reset {
    tally_run *run;
    tally_checkpoint *what;
    tally_part *parts; /* those of `what` */
    option_changes changes;
    int attempt;
} state_reset;

/* tally_folder_load for the run.  Collective over the checkpoint ranks, as is the next one. */
tally_status reset_load(state_reset *r, uint64_t *skipped, char *why, size_t most);

/* Once the run has its step: starts what was reset from the loaded weights, and says so. */
tally_status reset_complete(state_reset *r);

/* The same decision and messages for a dry run, which may have no weights to load.  Local. */
tally_status reset_preview(tally_run *run);

#endif
