/* cg.c — the hypergradient by implicit differentiation, with conjugate gradients.
 *
 *     dF/du = - (d2G/du dw) q,   (H + damping I) q = dF/dw,   H = d2G/dw2
 *
 * It assumes that dG/dw is nearly 0.  Pedregosa, Hyperparameter optimization with
 * approximate gradient, 2016, arXiv:1602.02355, algorithm 1.  Departure: weights and
 * hyperparameters are updated together.
 *
 * Damping bounds q while H is singular or indefinite, and negative curvature ends the
 * iterations.  Work: a gradient, and one Hessian-vector product per iteration plus one. */

#include "kernels/linalg/solver.h"
#include "train/research/task/bilevel/problem.h"

#include <string.h>

static tally_status multiply(void *context, const tally_real *x, tally_real *y)
{
    bilevel_problem *p = context;

    TALLY_TRY(bilevel_hessian_product(p, p->w, x, y, p->path + 3 * p->length));
    tally_linear_add(p->length, p->damping, x, y);
    return TALLY_OK;
}

tally_status bilevel_cg(bilevel_problem *p, tally_real *by)
{
    tally_linear system = {.n = p->length,
                           .product = multiply,
                           .context = p,
                           .tolerance = p->tolerance,
                           .most = p->products};

    TALLY_TRY(bilevel_gradient(p, p->w, p->zero_u, p->validation, p->v));
    memset(p->q, 0, p->length * sizeof *p->q);
    TALLY_TRY(tally_cg(&system, p->v, p->q, p->path));
    TALLY_TRY(bilevel_hessian_product(p, p->w, p->q, p->v, by));
    for (size_t i = 0; i < p->classes; i++)
        by[i] = -by[i];
    return TALLY_OK;
}
