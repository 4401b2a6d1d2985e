/* bounds.h — the arithmetic that adabound and amsbound share. */

#ifndef TALLY_RULE_BOUNDS_H
#define TALLY_RULE_BOUNDS_H

#include "tally/rule.h"

#include "optim/optimizer/two_moments.h"

typedef struct tally_bounds {
    tally_two_moments adam; /* must be first */
    double final;           /* in units of the rate */
    double gamma;           /* how fast the bounds close */
} tally_bounds;

extern const tally_option tally_bounds_options[];

/* apply of both rules; their options are a tally_bounds, their slots "m", "v" and, for
 * the step over the greatest v so far, "h". */
tally_status tally_bounds_apply(tally_rule *r, const tally_step *t, tally_span s,
                                tally_real *w, tally_view agreed);

#endif
