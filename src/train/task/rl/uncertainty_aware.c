/* uncertainty_aware.c — the quadrature gradient, shrunk where it is most uncertain.
 *
 *     C = covariance of g, about F v / N       quadrature.c: what a fit leaves open
 *     C u_i = s_i u_i,  s_1 >= s_2 >= ... >= s_r
 *     g <- g + sum over i <= r of (f_i - 1) <u_i, g> u_i
 *     f_i = sqrt(s_r / s_i)                    of steps along g
 *     f_i = min(sqrt(s_i / s_r), 3)            of natural steps, F^-1 g, whose covariance is
 *                                              about C^-1
 *
 * Akella et al. 2020, arXiv:2006.15637, section 5 (UAPG).  The u_i are Ritz vectors of F: the
 * Krylov space of g holds all of g, so that what is outside of it need not be known.  Lanczos
 * 1950, with every vector held at right angles to all before. */

#include "kernels/linalg/solver.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/vector/dot.h"
#include "train/task/rl/policy.h"

#include <math.h>
#include <string.h>

enum { STEPS = 8, LEAST_SURE = 4 };

/* F in the basis of the Krylov space: a tridiagonal matrix. */
typedef struct krylov {
    size_t n;
    tally_real *q; /* n vectors */
    double diagonal[STEPS], beside[STEPS], vectors[STEPS * STEPS];
} krylov;

static void scale(const policy *p, double by, const tally_real *v, tally_real *to)
{
    for (size_t i = 0; i < p->length; i++)
        to[i] = (tally_real)by * v[i];
}

static tally_status explore(policy *p, krylov *k, double norm, const tally_real *g)
{
    size_t most = p->length < STEPS ? p->length : STEPS, n = p->length;
    double left = norm;
    const tally_real *from = g;

    for (k->n = 0; k->n < most && left > 1e-6 * norm;) {
        tally_real *q = k->q + k->n * n, *next = q + n;

        if (k->n > 0) k->beside[k->n - 1] = left;
        scale(p, 1 / left, from, q);
        TALLY_TRY(policy_fisher(p, q, next));
        k->diagonal[k->n++] = tally_dot(q, next, n);
        for (int twice = 0; twice < 2; twice++)
            for (size_t i = 0; i < k->n; i++)
                tally_linear_add(n, -tally_dot(k->q + i * n, next, n), k->q + i * n,
                                 next);
        left = sqrt(tally_dot(next, next, n));
        if (k->n == 1) norm = k->diagonal[0]; /* from now on it is one of F */
        from = next;
    }
    return TALLY_OK;
}

tally_status policy_uncertain(policy *p, tally_real *g)
{
    krylov k = {.q = g + p->length};

    TALLY_TRY(policy_quadrature(p, g));
    double norm = sqrt(tally_dot(g, g, p->length));
    if (!(norm > 0)) return TALLY_OK;
    TALLY_TRY(explore(p, &k, norm, g));
    TALLY_TRY(tally_tridiagonal(k.n, k.diagonal, k.beside, k.vectors));
    size_t first = k.n > LEAST_SURE ? k.n - LEAST_SURE : 0; /* ascending */
    const double least = k.diagonal[first];

    memset(g, 0, p->length * sizeof *g);
    for (size_t i = 0; i < k.n; i++) {
        const double *u = k.vectors + i * k.n;
        double ratio = i > first && least > 0 ? sqrt(k.diagonal[i] / least) : 1;
        double factor = p->solver->is_natural ? fmin(ratio, 3) : 1 / ratio;

        for (size_t j = 0; j < k.n; j++)
            tally_linear_add(p->length, norm * factor * u[0] * u[j],
                             k.q + j * p->length, g);
    }
    return TALLY_OK;
}
