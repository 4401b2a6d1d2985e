/* pg.c — policy gradient: each player ascends its own return, independently.
 *
 *     w <- w + rate g
 *
 * Williams 1992; Sutton, McAllester, Singh and Mansour, Policy Gradient Methods for
 * Reinforcement Learning with Function Approximation, 1999. */

#include "train/research/task/rl/policy.h"

static tally_status step(policy *p)
{
    tally_real *g = p->room;

    TALLY_TRY(p->gradient(p, g));
    return policy_move(p, p->o.rate, g);
}

const policy_solver policy_pg = {.name = "pg", .step = step};
