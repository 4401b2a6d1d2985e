/* cross_entropy.h — the options of the cross-entropy, for losses that build on it. */

#ifndef TALLY_MODEL_LOSS_CROSS_ENTROPY_H
#define TALLY_MODEL_LOSS_CROSS_ENTROPY_H

#include "model/loss/class_weights.h"

typedef struct cross_entropy {
    const tally_class_weights *weights; /* first, for tally_loss_weigh; may be NULL */
    double smoothing, confidence;
} cross_entropy;

#endif
