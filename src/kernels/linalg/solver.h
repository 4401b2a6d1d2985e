/* solver.h — matrix-free solvers of A x = b, which need only products A v. */

#ifndef TALLY_KERNELS_LINALG_SOLVER_H
#define TALLY_KERNELS_LINALG_SOLVER_H

#include "tally/layout.h"

/* Vectors have n values.  Either they are replicated, and all ranks take bit-identical
 * steps, or each rank holds a slice, and `sum` reduces scalars over the ranks. */
typedef struct tally_linear {
    size_t n;
    /* y <- A x; y must not alias x. */
    tally_status (*product)(void *context, const tally_real *x, tally_real *y);
    /* v <- its sum over ranks; NULL if vectors are replicated. */
    tally_status (*sum)(void *context, double *v, size_t count);
    void *context;
    double tolerance; /* done when |b - A x| <= tolerance |b| */
    size_t most;      /* maximum number of products */
    /* Set by the solver. */
    size_t products;
    double residual; /* |b - A x| / |b| from the recurrences; 0 when b is 0 */
    bool curved;     /* cg stopped at a direction with <p, A p> <= 0 */
} tally_linear;

/* x <- the solution for a symmetric positive definite A.
 *
 * x          the initial guess: 0, or an earlier solution
 * workspace  3 n values
 *
 * Not converging within l->most products is not an error: see l->residual.  Returns the
 * status of the callbacks.  Collective if they are. */
tally_status tally_cg(tally_linear *l, const tally_real *b, tally_real *x,
                      tally_real *workspace);

enum { TALLY_GMRES_MOST = 64 };

/* x <- the solution for any invertible A.
 *
 * basis      the restart length, 1 to TALLY_GMRES_MOST
 * workspace  (basis + 1) n values */
tally_status tally_gmres(tally_linear *l, const tally_real *b, tally_real *x,
                         size_t basis, tally_real *workspace);

/* ---- for the solvers ---- */

/* r <- b - A x, skipping the product if x is 0; *rr, *bb <- the squared norms of r and
 * b.  If b is 0, x becomes 0. */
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
