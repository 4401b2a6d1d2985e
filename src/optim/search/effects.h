/* effects.h — what mattered: how much of the differences between losses each range
 * explains by itself. */

#ifndef TALLY_OPTIM_SEARCH_EFFECTS_H
#define TALLY_OPTIM_SEARCH_EFFECTS_H

#include "optim/search/search.h"

enum { TALLY_EFFECT_PLACES = 33 };

typedef struct tally_effect {
    double share; /* of the variance of the losses' logarithms, 0..1 */
    double loss
        [TALLY_EFFECT_PLACES]; /* expected at places 0, 1/32, ... 1, over all others */
} tally_effect;

/* effects <- one a range.  False where too few trials have ended, or they are all alike.
 * Returns TALLY_MEMORY, too. */
tally_status tally_effects_find(const tally_search *s, tally_effect *effects,
                                bool *known);

#endif
