/* gmres.c — generalised minimal residuals: A x = b for any invertible A.
 *
 *     v_0 = (b - A x) / |b - A x|
 *     A V_k = V_k+1 H_k             an orthonormal basis, one product each (Arnoldi)
 *     x <- x + V_k y,  y = argmin | |r| e_0 - H_k y |
 *
 * Saad and Schultz, GMRES: A Generalized Minimal Residual Algorithm for Solving
 * Nonsymmetric Linear Systems, 1986.  Givens rotations keep H_k triangular as it grows,
 * so the residual is known after each product.  Classical Gram-Schmidt is applied
 * twice: Giraud, Langou, Rozloznik, van den Eshof, Rounding error analysis of the
 * classical Gram-Schmidt orthogonalization process, 2005.  basis + 1 vectors; when they
 * are used up, it restarts from x. */

#include "kernels/linalg/solver.h"
#include "kernels/vector/elementary.h"

#include <assert.h>
#include <math.h>

typedef struct arnoldi {
    tally_real *v;                                    /* basis + 1 vectors */
    size_t count;                                     /* columns of h */
    double h[TALLY_GMRES_MOST][TALLY_GMRES_MOST + 1]; /* by columns, rotated */
    double cosine[TALLY_GMRES_MOST], sine[TALLY_GMRES_MOST];
    double rest[TALLY_GMRES_MOST +
                1]; /* |r| e_0, rotated; its last entry is the residual */
} arnoldi;

static void scale(size_t n, double length, tally_real *v)
{
    const double factor =
        length > 0 ? 1 / length : 0; /* in double, as it may overflow a float */

    for (size_t i = 0; i < n; i++)
        v[i] = (tally_real)(factor * (double)v[i]);
}

/* Relative norm below which a vector is only rounding error. */
static const double negligible = sizeof(tally_real) == sizeof(double) ? 1e-14 : 1e-6;

/* v_k+1 <- A v_k, orthonormalized against v_0 ... v_k; 0 if it lies in their span. */
static tally_status arnoldi_step(tally_linear *l, arnoldi *a, size_t k)
{
    tally_real *next = a->v + (k + 1) * l->n;
    double part[TALLY_GMRES_MOST], *h = a->h[k], length, whole;

    TALLY_TRY(l->product(l->context, a->v + k * l->n, next));
    l->products++;
    TALLY_TRY(tally_linear_dots(l, next, 1, next, &whole));
    for (size_t i = 0; i <= k; i++)
        h[i] = 0;
    for (int pass = 0; pass < 2; pass++) {
        TALLY_TRY(tally_linear_dots(l, a->v, k + 1, next, part));
        for (size_t i = 0; i <= k; i++) {
            tally_linear_add(l->n, -part[i], a->v + i * l->n, next);
            h[i] += part[i];
        }
    }
    TALLY_TRY(tally_linear_dots(l, next, 1, next, &length));
    h[k + 1] = length > negligible * negligible * whole ? sqrt(length) : 0;
    scale(l->n, h[k + 1], next);
    return TALLY_OK;
}

/* Applies the earlier rotations to column k, then a new one that zeroes its last
 * entry. */
static void apply_givens(arnoldi *a, size_t k)
{
    double *h = a->h[k];

    for (size_t i = 0; i < k; i++) {
        double above = h[i];

        h[i] = a->cosine[i] * above + a->sine[i] * h[i + 1];
        h[i + 1] = a->cosine[i] * h[i + 1] - a->sine[i] * above;
    }
    double length = tally_math_hypot(h[k], h[k + 1]);

    a->cosine[k] = length > 0 ? h[k] / length : 1;
    a->sine[k] = length > 0 ? h[k + 1] / length : 0;
    h[k] = length;
    a->rest[k + 1] = -a->sine[k] * a->rest[k];
    a->rest[k] *= a->cosine[k];
}

/* x <- x + V y; columns with a zero diagonal are skipped. */
static void update_solution(const tally_linear *l, const arnoldi *a, tally_real *x)
{
    double y[TALLY_GMRES_MOST];

    for (size_t k = a->count; k-- > 0;) {
        y[k] = a->rest[k];
        for (size_t j = k + 1; j < a->count; j++)
            y[k] -= a->h[j][k] * y[j];
        y[k] = a->h[k][k] > 0 ? y[k] / a->h[k][k] : 0;
    }
    for (size_t k = 0; k < a->count; k++)
        tally_linear_add(l->n, y[k], a->v + k * l->n, x);
}

tally_status tally_gmres(tally_linear *l, const tally_real *b, tally_real *x,
                         size_t basis, tally_real *workspace)
{
    arnoldi a = {.v = workspace};
    double rr, bb, left;

    assert(basis > 0 && basis <= TALLY_GMRES_MOST);
    TALLY_TRY(tally_linear_begin(l, b, x, a.v, &rr, &bb));
    const double goal = l->tolerance * sqrt(bb);

    for (left = sqrt(rr); left > goal && l->products < l->most;) {
        scale(l->n, left, a.v);
        a.rest[0] = left;
        for (a.count = 0; left > goal && a.count < basis && l->products < l->most;) {
            TALLY_TRY(arnoldi_step(l, &a, a.count));
            apply_givens(&a, a.count++);
            left = fabs(a.rest[a.count]);
        }
        update_solution(l, &a, x);
        if (!(left > goal) || l->products >= l->most) break;
        TALLY_TRY(l->product(l->context, x, a.v));
        l->products++;
        for (size_t i = 0; i < l->n; i++)
            a.v[i] = b[i] - a.v[i];
        TALLY_TRY(tally_linear_dots(l, a.v, 1, a.v, &rr));
        left = sqrt(rr);
    }
    l->residual = bb > 0 ? left / sqrt(bb) : left;
    return TALLY_OK;
}
