/* dpo.h — direct preference optimization: raises the chosen answer's probability against the
 * rejected one's, each relative to a reference model.
 *
 *     log ratio = ln p(chosen) / ref(chosen) - ln p(rejected) / ref(rejected)
 *     loss = -ln sigmoid(beta log ratio)
 *
 * Rafailov et al., Direct Preference Optimization: Your Language Model is Secretly a Reward
 * Model, 2023, arXiv:2305.18290, equation 7. */

#ifndef TALLY_MODEL_LOSS_DPO_H
#define TALLY_MODEL_LOSS_DPO_H

#include "kernels/vector/elementary.h"

#include <math.h>

typedef struct dpo {
    double beta;
} dpo;

/* *slope <- the derivative of the loss by the log ratio. */
static inline double tally_dpo_loss(const dpo *o, double log_ratio, double *slope)
{
    const double margin = o->beta * log_ratio;

    *slope = -o->beta / (1 + tally_math_exp(margin));
    return tally_math_log1p(tally_math_exp(-fabs(margin))) - (margin < 0 ? margin : 0);
}

#endif
