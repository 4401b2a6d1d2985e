/* quadrature.c — the policy gradient by Bayesian quadrature.
 *
 *     A(a) = <s(a), t> + noise                s(a) the slope of log p(a), F = E s s^T
 *     M t + ridge F t = g_mc                  M = sum s_r s_r^T / N, by what was drawn
 *     g   = g_mc + (F - M) t
 *
 * Akella, Azizzadenesheli, Ghavamzadeh, Anandkumar and Yue, Deep Bayesian Quadrature Policy
 * Optimization, 2020, arXiv:2006.15637.  There A is a Gaussian process with the kernel
 * c_1 k(state) + c_2 s^T F^-1 s and noise of variance v, and the integral is
 * c_2 U (K + v)^-1 A over all rows U = (s_1 ...).  That is F t with ridge = v / (c_2 N), for
 * (K + v)^-1 pushed through U leaves a system over the weights, whose products ranks share
 * as they do those of F.  Since (1 + ridge) F t = g_mc + (F - M) t, which has the right mean
 * for any t, a solution that is still rough does no harm.  The kernel of the state is the
 * regression in advantage.c. */

#include "kernels/linalg/solver.h"
#include "train/task/rl/policy.h"

#include <string.h>

/* product <- M v */
static tally_status drawn(policy *p, const tally_real *v, tally_real *product)
{
    for (size_t i = 0; i < p->environment.players; i++) {
        TALLY_TRY(policy_score_products(p, i, v));
        memcpy(p->of[i].weight, p->of[i].slope, p->rows * sizeof(double));
    }
    return policy_weigh(p, product);
}

static tally_status times(void *context, const tally_real *v, tally_real *product)
{
    policy *p = context;
    tally_real *all = p->room + (POLICY_OWN + 4) * p->length;
    const tally_real ridge = (tally_real)(1 / p->all_rows);

    TALLY_TRY(drawn(p, v, product));
    TALLY_TRY(policy_fisher(p, v, all));
    for (size_t i = 0; i < p->length; i++)
        product[i] += ridge * all[i];
    return TALLY_OK;
}

tally_status policy_quadrature(policy *p, tally_real *g)
{
    tally_real *room = p->room + POLICY_OWN * p->length, *t = room + 3 * p->length,
               *all = t + p->length;
    tally_linear l = {.n = p->length,
                      .product = times,
                      .context = p,
                      .tolerance = 1e-4,
                      .most = (size_t)p->o.products};

    TALLY_TRY(policy_monte_carlo(p, g));
    memset(t, 0, p->length * sizeof *t);
    TALLY_TRY(tally_cg(&l, g, t, room));
    TALLY_TRY(drawn(p, t, room));
    TALLY_TRY(policy_fisher(p, t, all));
    for (size_t i = 0; i < p->length; i++)
        g[i] += all[i] - room[i];
    return TALLY_OK;
}
