/* npg.c — natural policy gradient.
 *
 *     d = F^-1 g,  w <- w + sqrt(2 delta / <d, F d>) d
 *
 * Kakade, A Natural Policy Gradient, 2001.  The step size is that of trpo.c, without
 * its line search. */

#include "train/research/task/rl/policy.h"

static tally_status step(policy *p)
{
    tally_real *g = p->room, *d = g + p->length;

    TALLY_TRY(p->gradient(p, g));
    TALLY_TRY(policy_natural(p, g, d));
    return policy_move(p, 1, d);
}

const policy_solver policy_npg = {.name = "npg", .step = step, .is_natural = true};
