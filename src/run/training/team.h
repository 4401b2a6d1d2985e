/* team.h — ranks without weights take parts of a long evaluation. */

#ifndef TALLY_RUN_TRAINING_TEAM_H
#define TALLY_RUN_TRAINING_TEAM_H

#include "run/training/auc.h"
#include "run/training/subset.h"

/* A rank that holds weights is lost after a silence of so many times --stall-timeout. */
enum { HOLDER_TIMEOUT_FACTOR = 4 };

/* One holder's samples of an evaluation. */
typedef struct scoring {
    tally_run *run;
    const tally_real *w;
    sample_subset samples;
    auc_recorder *recorder; /* started; NULL: no AUC */
    uint64_t chunk;         /* samples in one call of the objective, at most */
} scoring;

enum { MAX_SCORED_AT_ONCE = 1024 };

/* Adds the score of one chunk.  Local. */
tally_status scoring_add(const scoring *s, tally_span span, tally_score *score);

/* Around the training and evaluations of a trainer that may lose ranks: starts and ends the
 * heartbeats, and sets learner->control.evaluation_team if some ranks hold no weights.  Those assist in
 * evaluation_team_close until their holder calls it, and return its status.  A failure must wait
 * for no worker that still trains, so it is agreed only if learner->control.reason is set. */
tally_status evaluation_team_open(tally_run *run);
tally_status evaluation_team_close(tally_run *run, tally_status status);

/* Adds the score of all the samples, with helpers if that saves time.  In an interruptible
 * evaluation, a signal ends it with TALLY_STOPPED once it has helpers or `min_scored` samples. */
tally_status evaluation_team_score(const scoring *s, uint64_t min_scored,
                                   tally_score *score);

#endif
