/* solver.h — solves A x = b where all that is known of A is its product with a vector. */

#ifndef TALLY_KERNELS_LINALG_SOLVER_H
#define TALLY_KERNELS_LINALG_SOLVER_H

#include "tally/layout.h"

/* Vectors have n values.  Either every rank holds all of each vector, and then all take
 * the same steps by the same bits; or a rank holds a part of each, and `sum` adds numbers
 * up over the ranks. */
typedef struct tally_linear {
    size_t n;
    /* y <- A x; y is not x. */
    tally_status (*product)(void *context, const tally_real *x, tally_real *y);
    /* v <- its sum over ranks; NULL: each holds whole vectors. */
    tally_status (*sum)(void *context, double *v, size_t count);
    void *context;
    double tolerance; /* done when |b - A x| <= tolerance |b| */
    size_t most;      /* products at most */
    /* Set by the solver. */
    size_t products;
    double residual; /* |b - A x| / |b|, as far as recurrences know it; 0 when b is 0 */
    bool curved;     /* cg: a direction with <p, A p> <= 0 ended it */
} tally_linear;

/* x <- the solution for a symmetric positive definite A.
 *
 * x     where to start: 0, or an earlier solution
 * room  3 n values
 *
 * What is not reached after l->most products is no failure: see l->residual.  Returns what
 * the callbacks do.  Collective where these are. */
tally_status tally_cg(tally_linear *l, const tally_real *b, tally_real *x,
                      tally_real *workspace);

enum { TALLY_GMRES_MOST = 64 };

/* The same for any A that has an inverse.
 *
 * basis  directions that are remembered, 1 to TALLY_GMRES_MOST; then it starts again
 * room   (basis + 1) n values */
tally_status tally_gmres(tally_linear *l, const tally_real *b, tally_real *x,
                         size_t basis, tally_real *workspace);

/* ---- for the solvers ---- */

/* r <- b - A x, without a product where x is 0; also of r and b the squared lengths.  Where b
 * is 0, x becomes 0. */
tally_status tally_linear_begin(tally_linear *l, const tally_real *b, tally_real *x,
                                tally_real *r, double *rr, double *bb);

/* v[i] <- <of + i n, with> for i < count, over all ranks. */
tally_status tally_linear_dots(const tally_linear *l, const tally_real *of,
                               size_t count, const tally_real *with, double *v);

/* v <- v + times u */
static inline void tally_linear_add(size_t n, double times,
                                    const tally_real *restrict u,
                                    tally_real *restrict v)
{
    const tally_real factor = (tally_real)times;

    for (size_t i = 0; i < n; i++)
        v[i] += factor * u[i];
}

#endif
