/* score.h — adds the scores of two sets of samples. */

#ifndef TALLY_MODEL_SCORE_H
#define TALLY_MODEL_SCORE_H

#include "tally/objective.h"

static inline void tally_score_add(tally_score *sum, const tally_score *part)
{
    sum->loss_sum += part->loss_sum;
    sum->correct += part->correct;
    sum->count += part->count;
}

#endif
