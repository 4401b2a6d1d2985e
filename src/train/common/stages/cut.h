/* cut.h — cuts a chain of layers into stages by cost and speed. */

#ifndef TALLY_TRAIN_COMMON_STAGES_CUT_H
#define TALLY_TRAIN_COMMON_STAGES_CUT_H

#include "tally/status.h"

/* Contiguous stages, none empty, of which the slowest is as fast as possible.  Local.
 *
 * costs    of each layer; there are at least as many layers as stages
 * speeds   of each stage, as from balance_measure_speeds; NULL: equal
 * first    [s] <- the first layer of stage s, and [stages] <- layers */
tally_status stage_cut(const double *costs, size_t layers, const double *speeds,
                       size_t stages, size_t *first);

#endif
