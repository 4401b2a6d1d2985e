/* trpo.c — trust region policy optimization: a natural gradient step with a line
 * search.
 *
 *     d = sqrt(2 delta / <s, F s>) s,  s = F^-1 g
 *     w <- w + d / 2^k,  for the least k with KL(now || moved) <= delta and a gain
 *
 * Schulman, Levine, Moritz, Jordan and Abbeel, Trust Region Policy Optimization, 2015,
 * arXiv:1502.05477, appendix C.  The Fisher matrix is in closed form on the visited states. */

#include "train/research/task/rl/policy.h"

tally_status policy_trpo_step(policy *p)
{
    tally_real *g = p->room, *d = g + p->length;

    TALLY_TRY(p->gradient(p, g));
    TALLY_TRY(policy_natural(p, g, d));
    return policy_search(p, d);
}

const policy_solver policy_trpo = {
    .name = "trpo", .step = policy_trpo_step, .is_natural = true};
