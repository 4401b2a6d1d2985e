/* weighting.h — decides how much each sample counts in a gradient.
 *
 * A run's manifest records whether it has the objective of the whole training set, so that a resumed
 * run keeps its own. */

#ifndef TALLY_RUN_SETUP_WEIGHTING_H
#define TALLY_RUN_SETUP_WEIGHTING_H

#include "tally/run.h"

#define DATASET_OBJECTIVE_KEY "dataset_objective"

/* Completes run->learner->weighting, once the shards are open.  Collective. */
tally_status run_choose_weighting(tally_run *run);

#endif
