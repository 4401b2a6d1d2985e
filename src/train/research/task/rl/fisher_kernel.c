/* fisher_kernel.c — the Fisher kernel of a player, at a low rank.
 *
 *     k(z, z') = c_2 u(z)^T F^-1 u(z'),   u = the gradient of log p(a | s),  F = E u u^T
 *              ~ sum over i <= rank of x_i(z) x_i(z')
 *     x_i = sqrt(c_2 / lambda_i) <v_i, u>
 *
 * Akella et al. 2020, arXiv:2006.15637, take (lambda_i, v_i) from a randomized SVD of the
 * sampled u.  Here they are Ritz pairs of the exact F in the Krylov space of the Monte Carlo
 * gradient (Lanczos, with full reorthogonalization), so truncation loses none of that
 * gradient.  Work: `rank` Fisher-vector products and as many forward derivatives. */

#include "kernels/linalg/solver.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/vector/dot.h"
#include "train/research/task/rl/gaussian_process.h"

#include <math.h>
#include <string.h>

/* Relative to the largest eigenvalue, what is smaller is rounding. */
static const double SINGULAR = 1e-6;

/* A vector over all weights that is v for this player and 0 for the others. */
static const tally_real *embed(const fisher_kernel *k, const policy *p,
                               const tally_real *v)
{
    tally_real *all = p->room + POLICY_OWN * p->length;

    memset(all, 0, p->length * sizeof *all);
    memcpy(all + k->span.first, v, k->span.count * sizeof *v);
    return all;
}

/* k->vectors <- an orthonormal basis, in which F has the diagonal k->value. */
static tally_status lanczos(fisher_kernel *k, policy *p, const tally_real *g,
                            double *off_diagonal)
{
    const size_t n = k->span.count, most = p->o.rank < n ? (size_t)p->o.rank : n;
    tally_real *product = p->room + (POLICY_OWN + 1) * p->length,
               *next = product + k->span.first;
    double largest = 0;

    memcpy(next, g + k->span.first, n * sizeof *g);
    for (k->rank = 0; k->rank < most;) {
        const double norm = sqrt(tally_dot(next, next, n));
        tally_real *q = k->vectors + k->rank * n;

        if (!(norm > SINGULAR * largest)) break;
        if (k->rank > 0) off_diagonal[k->rank - 1] = norm;
        for (size_t i = 0; i < n; i++)
            q[i] = (tally_real)((double)next[i] / norm);
        TALLY_TRY(policy_fisher(p, embed(k, p, q), product));
        k->value[k->rank] = tally_dot(q, next, n);
        largest = fmax(largest, k->value[k->rank++]);
        for (size_t i = 0; i < 2 * k->rank; i++) {
            const tally_real *before = k->vectors + i % k->rank * n;

            tally_linear_add(n, -tally_dot(before, next, n), before, next);
        }
    }
    return TALLY_OK;
}

/* Replaces the basis by the Ritz vectors whose values are not singular. */
static void rotate(fisher_kernel *k, const double *eigenvectors)
{
    const size_t n = k->span.count, m = k->rank;
    size_t first = 0;

    while (first < m && !(k->value[first] > SINGULAR * k->value[m - 1]))
        first++;
    for (size_t at = 0; at < n; at++) {
        double old[FISHER_RANK_MOST];

        for (size_t j = 0; j < m; j++)
            old[j] = (double)k->vectors[j * n + at];
        for (size_t i = first; i < m; i++) {
            double sum = 0;

            for (size_t j = 0; j < m; j++)
                sum += eigenvectors[i * m + j] * old[j];
            k->vectors[(i - first) * n + at] = (tally_real)sum;
        }
    }
    k->rank -= first;
    memmove(k->value, k->value + first, k->rank * sizeof *k->value);
}

tally_status fisher_kernel_prepare(fisher_kernel *k, policy *p, size_t player,
                                   const tally_real *g)
{
    double off_diagonal[FISHER_RANK_MOST], *eigenvectors = p->process[player].direction;

    TALLY_TRY(lanczos(k, p, g, off_diagonal));
    if (k->rank == 0) return TALLY_OK;
    TALLY_TRY(tally_tridiagonal(k->rank, k->value, off_diagonal, eigenvectors));
    rotate(k, eigenvectors);
    for (size_t i = 0; i < k->rank; i++) {
        const double scale = sqrt(p->o.fisher_kernel / k->value[i]);

        TALLY_TRY(policy_score_products(p, player,
                                        embed(k, p, k->vectors + i * k->span.count)));
        for (size_t r = 0; r < p->rows; r++)
            k->x[r * k->rank + i] = (tally_real)(scale * p->of[player].slope[r]);
    }
    return TALLY_OK;
}
