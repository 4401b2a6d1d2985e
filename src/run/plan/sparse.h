/* sparse.h — the model and the recipe for sparse features.  Private to this folder. */

#ifndef TALLY_RUN_PLAN_SPARSE_H
#define TALLY_RUN_PLAN_SPARSE_H

#include "run/plan/job.h"

/* The spec of the model after sparse_choose_model, in `text` if it changes.  Reads no facts about
 * the model. */
const char *sparse_model_spec(const plan_job *j, char text[TALLY_SPEC_MOST]);

/* Gives the MLP or the linear model of a new command an embedding bag, and sizes that suit it. */
void sparse_choose_model(plan_job *j);

/* Whether the recipe is derived, for a model with an embedding bag. */
bool sparse_applies(const plan_job *j);

/* The epochs, at most the usual ones, and the learning rate of one rank. */
double sparse_epochs(const plan_job *j, double batch, double usual);
void sparse_set_rate(plan_job *j);

#endif
