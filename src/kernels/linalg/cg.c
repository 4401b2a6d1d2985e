/* cg.c — conjugate gradients: A x = b for a symmetric positive definite A.
 *
 *     r = b - A x,  p = r
 *     a = <r, r> / <p, A p>
 *     x <- x + a p,  r' = r - a A p
 *     p <- r' + <r', r'> / <r, r> p
 *
 * Hestenes and Stiefel, Methods of Conjugate Gradients for Solving Linear Systems,
 * 1952.  One product with A and 3 vectors per step.  No preconditioner. */

#include "kernels/linalg/solver.h"

#include <math.h>

tally_status tally_cg(tally_linear *l, const tally_real *b, tally_real *x,
                      tally_real *workspace)
{
    tally_real *r = workspace, *p = r + l->n, *ap = p + l->n;
    double rr, bb, next, pap;

    TALLY_TRY(tally_linear_begin(l, b, x, r, &rr, &bb));
    const double goal = l->tolerance * l->tolerance * bb;

    for (size_t i = 0; i < l->n; i++)
        p[i] = r[i];
    while (rr > goal && l->products < l->most) { /* NaN ends the loop too */
        TALLY_TRY(l->product(l->context, p, ap));
        l->products++;
        TALLY_TRY(tally_linear_dots(l, p, 1, ap, &pap));
        l->curved = pap <= 0;
        if (l->curved) break;
        tally_linear_add(l->n, rr / pap, p, x);
        tally_linear_add(l->n, -rr / pap, ap, r);
        TALLY_TRY(tally_linear_dots(l, r, 1, r, &next));
        for (size_t i = 0; i < l->n; i++)
            p[i] = r[i] + (tally_real)(next / rr) * p[i];
        rr = next;
    }
    l->residual = bb > 0 ? sqrt(rr / bb) : rr;
    return TALLY_OK;
}
