/* sparse.h — the model and the recipe for sparse features. */

#ifndef TALLY_PLAN_RECIPE_SPARSE_H
#define TALLY_PLAN_RECIPE_SPARSE_H

#include "plan/recipe/recipe.h"

/* The spec of the model after sparse_choose_model, in `text` if it changes.  Reads no facts about
 * the model. */
const char *sparse_model_spec(const recipe *r, char text[TALLY_SPEC_MOST]);

/* Keeps the zeros of LIBSVM rows that an embedding bag reads. */
void sparse_choose_scale(recipe *r);

/* Gives the MLP or the linear model of a new command an embedding bag, and sizes that suit it. */
void sparse_choose_model(recipe *r);

/* Whether the recipe is derived, for a model with an embedding bag. */
bool sparse_applies(const recipe *r);

/* The nonzero features of a sample. */
double sparse_entries(const recipe *r);

/* The epochs of one rank, at most the usual ones. */
double sparse_epochs(const recipe *r, double batch, double usual);

#endif
