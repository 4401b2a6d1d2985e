/* mirrored.h — orthogonal weights, mirrored so that a ReLU network starts as a linear map. */

#ifndef TALLY_TRAIN_COMMON_STAGES_MIRRORED_H
#define TALLY_TRAIN_COMMON_STAGES_MIRRORED_H

#include "model/layer/init.h"

/* w (all.out × all.in) <- a random block with orthonormal rows or columns, and its negated
 * copies.  block: the units that mirror no other; at least half of them.  Local. */
tally_status stage_init_mirrored(uint64_t seed, size_t tensor, tally_fans all,
                                 tally_fans block, tally_real *w);

#endif
