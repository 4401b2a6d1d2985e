/* blocks.h — estimators that the network computes itself, one block of layers at a
 * time. */

#ifndef TALLY_OPTIM_ESTIMATOR_BLOCKS_H
#define TALLY_OPTIM_ESTIMATOR_BLOCKS_H

#include "tally/estimator.h"

#include "model/forward_gradient.h"

/* Returns TALLY_UNSUPPORTED if e->of is not a network. */
tally_status estimator_blocks_open(tally_estimator *e, const tally_blockwise *how);

/* The gradient callback for such an estimator. */
tally_status estimator_blocks_gradient(tally_estimator *e, const tally_real *at,
                                       tally_samples s, tally_real *g, tally_listener l,
                                       tally_score *score);

#endif
