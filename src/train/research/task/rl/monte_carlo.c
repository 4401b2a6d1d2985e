/* monte_carlo.c — the Monte Carlo estimate of the policy gradient.
 *
 *     g = sum over samples of A_r s_r / N,  s_r the gradient of log p(a_r)
 *
 * Williams, Simple Statistical Gradient-Following Algorithms for Connectionist Reinforcement
 * Learning, 1992; Sutton et al. 1999, with the advantages of advantage.c. */

#include "train/research/task/rl/policy.h"

#include <string.h>

tally_status policy_monte_carlo(policy *p, tally_real *g)
{
    for (size_t i = 0; i < p->environment.players; i++)
        memcpy(p->of[i].weight, p->of[i].advantage, p->rows * sizeof(double));
    return policy_weigh(p, g);
}
