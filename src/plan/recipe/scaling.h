/* scaling.h — large-batch training: which global batch size keeps the quality of one rank, and with
 * how many samples.  batch.c and rate.c apply it. */

#ifndef TALLY_PLAN_RECIPE_SCALING_H
#define TALLY_PLAN_RECIPE_SCALING_H

#include "plan/recipe/recipe.h"

/* Whether these rules hold for the job.  A method whose updates have the batch of one worker needs
 * many steps instead. */
bool scaling_applies(const recipe *r);

/* Global batch sizes of a job in which one rank takes so many samples: the largest that needs no more
 * of them under the job's method, and the largest for which more samples make up. */
double scaling_critical_batch(const recipe *r, double samples);
double scaling_max_batch(const recipe *r, double samples);

/* Why the job's method has a smaller critical batch size than all-reduce, or NULL. */
const char *scaling_batch_reason(const recipe *r, double samples);

/* The samples with which the job's optimizer reaches the quality of AdamW, divided by AdamW's. */
double scaling_optimizer_factor(const recipe *r, double samples);

/* The samples that the run needs with this global batch size, divided by those of one rank. */
double scaling_sample_factor(const recipe *r, double samples, double batch);

/* The global batch size of the recipe, divided by that of one rank. */
double scaling_growth(const recipe *r);

/* Whether the batch of the recipe is so large that the run is limited by its steps, not by noise. */
bool scaling_is_step_limited(const recipe *r);

/* The epochs that the size of the model calls for, where a small data set would get `usual`. */
double scaling_budget_epochs(const recipe *r, double usual);

/* How far a run of so many samples follows the published recipes for pretraining: 0 for a short run
 * or a fine-tuning, rising linearly to 1. */
double scaling_long_run_weight(const recipe *r, double samples);

/* Whether Muon saves epochs on the job's model, data and method.  Needs no facts. */
bool scaling_suits_muon(const recipe *r);

#endif
