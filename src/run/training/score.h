/* score.h — evaluates a run's weights on the validation or the test set. */

#ifndef TALLY_RUN_TRAINING_SCORE_H
#define TALLY_RUN_TRAINING_SCORE_H

#include "tally/run.h"

#include "run/training/subset.h"

/* Puts the loss and accuracy of TALLY_VALIDATE or TALLY_TEST into run->result, and logs
 * them.  Collective over the holders. */
tally_status run_evaluate(tally_run *run, tally_split split);

/* Evaluates a split, but logs nothing if the metrics have that result for this step already. */
tally_status run_evaluate_again(tally_run *run, tally_split split);

/* Scores run_subset; a trainer that does its own scoring takes the whole split.  Collective over
 * the holders. */
tally_status run_score_subset(tally_run *run, tally_split split, uint64_t max,
                              tally_score *score, double *auc);

/* tally_run_score.  Here and above, *auc <- the AUC of two classes, or NAN; auc may be NULL. */
tally_status run_score_split(tally_run *run, tally_split split, tally_score *score,
                             double *auc);

/* The AUC of the last evaluation during training.  Local. */
double run_auc(const tally_run *run, tally_split split);

/* Scores at most `max` samples of a split before the first step, when every rank has the
 * weights.  Collective. */
tally_status run_score_initial(tally_run *run, tally_split split, uint64_t max,
                               tally_score *score);

#endif
