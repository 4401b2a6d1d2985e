/* uncertainty_aware.c — longer steps where the quadrature is more certain (UAPG).
 *
 *     C = c_2 F - c_2^2 U (K + sigma^2 I)^-1 U^T     the posterior covariance of g
 *       = V S Sigma S V^T,  S = diag sqrt(c_2 lambda_i), Sigma that of the coefficients
 *     d, C_d = g, C   or, for natural steps,   F^-1 g, F^-1 C F^-1
 *     C_d h_i = nu_i h_i,  nu_1 the largest
 *     d <- d + sum over i of (min(sqrt(nu_1 / nu_i), epsilon) - 1) <h_i, d> h_i
 *
 * Akella et al. 2020, arXiv:2006.15637.  For natural steps this is their update.  Plain steps
 * they scale by sqrt(nu_last / nu_i), which is the same up to a common factor, and leave
 * unbounded because Adam follows.  Here every factor lies in [1, epsilon]. */

#include "kernels/linalg/solver.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/vector/dot.h"
#include "train/research/task/rl/gaussian_process.h"

#include <math.h>

/* Only ratios of variances count, so constant factors of C are left out. */
static tally_status find_directions(const policy *p, policy_process *gp)
{
    const fisher_kernel *f = &gp->fisher;
    const size_t m = f->rank, n = STATE_BASIS + m;
    const double power = p->solver->is_natural ? -0.5 : 0.5;
    double variance[FISHER_RANK_MOST];

    if (m == 0) return TALLY_OK;
    for (size_t i = 0; i < m; i++)
        for (size_t k = 0; k < m; k++)
            gp->direction[i * m + k] =
                pow(f->value[i] * f->value[k], power) *
                gp->inverse[(STATE_BASIS + i) * n + STATE_BASIS + k];
    TALLY_TRY(tally_eigenpairs(m, gp->direction, variance));
    for (size_t i = 0; i < m; i++)
        gp->factor[i] =
            fmin(sqrt(variance[m - 1] / fmax(variance[i], 0)), p->o.epsilon);
    return TALLY_OK;
}

void policy_scale_by_certainty(const policy *p, tally_real *d)
{
    for (size_t player = 0; player < p->environment.players; player++) {
        const policy_process *gp = &p->process[player];
        const fisher_kernel *f = &gp->fisher;
        const size_t m = f->rank, n = f->span.count;
        double along[FISHER_RANK_MOST], more[FISHER_RANK_MOST] = {0};

        for (size_t k = 0; k < m; k++)
            along[k] = tally_dot(f->vectors + k * n, d + f->span.first, n);
        for (size_t i = 0; i < m; i++) {
            const double *h = gp->direction + i * m;
            double product = 0;

            for (size_t k = 0; k < m; k++)
                product += h[k] * along[k];
            for (size_t k = 0; k < m; k++)
                more[k] += (gp->factor[i] - 1) * product * h[k];
        }
        for (size_t k = 0; k < m; k++)
            tally_linear_add(n, more[k], f->vectors + k * n, d + f->span.first);
    }
}

tally_status policy_uncertain(policy *p, tally_real *g)
{
    TALLY_TRY(policy_quadrature(p, g));
    for (size_t player = 0; player < p->environment.players; player++)
        TALLY_TRY(find_directions(p, &p->process[player]));
    if (!p->solver->is_natural) policy_scale_by_certainty(p, g);
    return TALLY_OK;
}
