/* blocks.h — estimates that a network makes itself, block by block of its layers. */

#ifndef TALLY_OPTIM_ESTIMATOR_BLOCKS_H
#define TALLY_OPTIM_ESTIMATOR_BLOCKS_H

#include "tally/estimator.h"

#include "model/forward_gradient.h"

/* Returns TALLY_UNSUPPORTED when e->of is no network. */
tally_status estimator_blocks_open(tally_estimator *e, const tally_detour *how);

/* The gradient of an estimator that is no more than that. */
tally_status estimator_blocks_gradient(tally_estimator *e, const tally_real *at,
                                       tally_samples s, tally_real *g, tally_listener l,
                                       tally_score *score);

#endif
