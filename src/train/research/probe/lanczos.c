/* lanczos.c — Lanczos iteration: eigenvalues from matrix-vector products.
 *
 *     r = A q_j - alpha_j q_j - beta_{j-1} q_{j-1},  alpha_j = <q_j, A q_j>
 *     r <- r orthogonalized against q_1, ..., q_j
 *     q_{j+1} = r / beta_j,  beta_j = |r|
 *
 * Lanczos, An Iteration Method for the Solution of the Eigenvalue Problem, 1950; Golub
 * and Welsch, Calculation of Gauss Quadrature Rules, 1969: weights are squares of the
 * first components.  r is orthogonalized again if the first pass removed half of its
 * squared norm; twice is enough (Parlett, The Symmetric Eigenvalue Problem, 1980).  The
 * largest eigenvalues converge first, interior ones last.  One product and 2 (j + 6) n
 * to 4 (j + 5) n flops per step, as components below rounding error are skipped.
 * Stores one vector per step. */

#include "train/research/probe/lanczos.h"

#include "kernels/linalg/orthogonalize.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/machine/isa.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/dot.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

static const double rounding =
    sizeof(tally_real) == sizeof(float) ? (double)FLT_EPSILON : DBL_EPSILON;

static tally_orthogonalize_fn *const orthogonalizers[] =
    TALLY_EACH_ISA(tally_orthogonalize);

static tally_status hessian_product(void *context, const tally_real *v,
                                    tally_real *product)
{
    return tally_surface_curve(context, v, product);
}

probe_matrix probe_hessian(tally_surface *s)
{
    return (probe_matrix){hessian_product, s};
}

void probe_lanczos_close(probe_lanczos *l)
{
    free(l->alpha);
    free(l->basis);
    *l = (probe_lanczos){0};
}

/* One allocation for the scalars, one for the vectors. */
static tally_status allocate(probe_lanczos *l, tally_surface *s, size_t steps)
{
    l->alpha = calloc(steps, (steps + 4) * sizeof *l->alpha);
    l->beta = l->alpha + steps;
    l->value = l->beta + steps;
    l->weight = l->value + steps;
    l->vector = l->weight + steps;
    TALLY_TRY(tally_agree(
        s->comm, l->alpha
                     ? TALLY_OK
                     : TALLY_FAIL(MEMORY, "no memory for %zu Lanczos steps", steps)));
    return tally_surface_room(s, steps + 1, &l->basis);
}

/* q <- q / length */
static void normalize(tally_real *q, size_t n, double length)
{
    if (length > 0) tally_vector_scale((tally_real)(1 / length), q, n, q);
}

/* Orthogonalizes r against q_1, ..., q_count and returns its squared norm, which was
 * `square` before. */
static double reorthogonalize(probe_lanczos *l, size_t count, size_t n, double square,
                              tally_real *r)
{
    const double least = rounding * sqrt(square);

    orthogonalizers[tally_isa_used()](l->basis, count, n, least, r, l->vector);
    return tally_dot(r, r, n);
}

/* Computes the next basis vector from A q_j.  *breakdown: the Krylov space is
 * exhausted. */
static tally_status step(probe_lanczos *l, probe_matrix a, size_t n, size_t j,
                         bool *breakdown)
{
    const tally_real *q = l->basis + j * n, *before = j ? q - n : q;
    tally_real *next = l->basis + (j + 1) * n;

    TALLY_TRY(a.times(a.context, q, next));
    double alpha = tally_dot(q, next, n), beta = j ? l->beta[j - 1] : 0;
    for (size_t i = 0; i < n; i++)
        next[i] -= (tally_real)alpha * q[i] + (tally_real)beta * before[i];
    double square = tally_dot(next, next, n),
           left = reorthogonalize(l, j + 1, n, square, next);
    double scale = sqrt(alpha * alpha + beta * beta + square);
    if (left < square / 2) left = reorthogonalize(l, j + 1, n, left, next);
    l->alpha[j] = alpha;
    l->beta[j] = sqrt(left);
    normalize(next, n, l->beta[j]);
    l->steps = j + 1;
    /* The remainder is only rounding error. */
    *breakdown = l->beta[j] <= 8 * rounding * scale;
    return TALLY_OK;
}

static tally_status solve(probe_lanczos *l)
{
    size_t m = l->steps;

    memcpy(l->value, l->alpha, m * sizeof *l->value);
    memcpy(l->weight, l->beta, m * sizeof *l->weight);
    TALLY_TRY(tally_tridiagonal(m, l->value, l->weight, l->vector));
    l->rounding = rounding * fmax(fabs(l->value[0]), fabs(l->value[m - 1]));
    for (size_t i = 0; i < m; i++)
        l->weight[i] = l->vector[i * m] * l->vector[i * m];
    return TALLY_OK;
}

tally_status probe_lanczos_open(probe_lanczos *l, tally_surface *s, probe_matrix a,
                                const tally_real *start, size_t steps)
{
    size_t n = s->f->layout.length;
    bool breakdown = false;

    if (steps > n) steps = n;
    *l = (probe_lanczos){0};
    TALLY_TRY(allocate(l, s, steps));
    assert(l->basis);
    memcpy(l->basis, start, n * sizeof *start);
    normalize(l->basis, n, sqrt(tally_dot(start, start, n)));
    for (size_t j = 0; j < steps && !breakdown; j++)
        TALLY_TRY(step(l, a, n, j, &breakdown));
    return solve(l);
}
