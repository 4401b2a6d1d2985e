/* effects.h — hyperparameter importance: how much of the variance of the loss each
 * range explains alone. */

#ifndef TALLY_OPTIM_SEARCH_EFFECTS_H
#define TALLY_OPTIM_SEARCH_EFFECTS_H

#include "optim/search/search.h"

enum { TALLY_EFFECT_PLACES = 33 };

typedef struct tally_effect {
    double share; /* fraction of the variance of the log losses, 0..1 */
    double loss[TALLY_EFFECT_PLACES]; /* marginal mean at positions 0, 1/32, ... 1 */
} tally_effect;

/* effects <- one per range.  *known is false if too few trials have ended or their
 * losses are equal.  Returns TALLY_MEMORY. */
tally_status tally_effects_find(const tally_search *s, tally_effect *effects,
                                bool *known);

#endif
