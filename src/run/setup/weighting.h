/* weighting.h — decides how much each sample counts in a gradient. */

#ifndef TALLY_RUN_SETUP_WEIGHTING_H
#define TALLY_RUN_SETUP_WEIGHTING_H

#include "tally/run.h"

/* Sets the learner's weighting and balances_tokens, once the shards are open.  Collective. */
tally_status run_choose_weighting(tally_run *run);

#endif
