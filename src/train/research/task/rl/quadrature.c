/* quadrature.c — the policy gradient by deep Bayesian quadrature (DBQPG).
 *
 *     A ~ GP(0, c_1 k_s + c_2 k_f) + noise       state_kernel.c, fisher_kernel.c
 *     g = E[u A | samples] = c_2 U (K + sigma^2 I)^-1 A,   U = (u_1 ... u_N)
 *       = sum over i of sqrt(c_2 lambda_i) mean_i v_i
 *
 * Akella, Azizzadenesheli, Ghavamzadeh, Anandkumar and Yue, Deep Bayesian Quadrature Policy
 * Optimization, 2020, arXiv:2006.15637.  The integral over actions is in closed form: u has
 * mean 0 in every state, so the state kernel drops out of it, and acts as a learned
 * baseline.  `mean` is the posterior mean of the Fisher kernel's coefficients
 * (gaussian_process.c).  Each player has a process of its own.
 *
 * Departures: it is solved in weight space, with c_2 = 1.  The state kernel has 4 learned features
 * instead of 10, shares none with the baseline, and is updated after the estimate. */

#include "kernels/linalg/solver.h"
#include "train/research/task/rl/gaussian_process.h"

#include <math.h>
#include <string.h>

tally_status policy_quadrature(policy *p, tally_real *g)
{
    TALLY_TRY(policy_monte_carlo(p, g));
    for (size_t player = 0; player < p->environment.players; player++) {
        policy_process *gp = &p->process[player];
        fisher_kernel *f = &gp->fisher;
        const size_t n = f->span.count;

        TALLY_TRY(fisher_kernel_prepare(f, p, player, g));
        TALLY_TRY(policy_process_fit(p, player));
        memset(g + f->span.first, 0, n * sizeof *g);
        for (size_t i = 0; i < f->rank; i++)
            tally_linear_add(n,
                             gp->scale * sqrt(p->o.fisher_kernel * f->value[i]) *
                                 gp->mean[STATE_BASIS + i],
                             f->vectors + i * n, g + f->span.first);
        policy_process_learn(p, player);
    }
    return TALLY_OK;
}
