/* solver.c — the initial residual and dot products, shared by the linear solvers. */

#include "kernels/linalg/solver.h"

#include "kernels/vector/dot.h"

#include <string.h>

tally_status tally_linear_dots(const tally_linear *l, const tally_real *of,
                               size_t count, const tally_real *with, double *v)
{
    for (size_t i = 0; i < count; i++)
        v[i] = tally_dot(of + i * l->n, with, l->n);
    return l->sum ? l->sum(l->context, v, count) : TALLY_OK;
}

tally_status tally_linear_begin(tally_linear *l, const tally_real *b, tally_real *x,
                                tally_real *r, double *rr, double *bb)
{
    double started;

    l->products = 0;
    l->curved = false;
    TALLY_TRY(tally_linear_dots(l, b, 1, b, bb));
    TALLY_TRY(tally_linear_dots(l, x, 1, x, &started));
    memcpy(r, b, l->n * sizeof *r);
    *rr = *bb;
    if (!(*bb > 0)) memset(x, 0, l->n * sizeof *x);
    if (!(*bb > 0) || !(started > 0) || l->most == 0) return TALLY_OK;
    TALLY_TRY(l->product(l->context, x, r));
    l->products = 1;
    for (size_t i = 0; i < l->n; i++)
        r[i] = b[i] - r[i];
    return tally_linear_dots(l, r, 1, r, rr);
}
