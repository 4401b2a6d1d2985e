/* neumann.c — the hypergradient by implicit differentiation, with a Neumann series.
 *
 *     dF/du = - (d2G/du dw) q,   q = a sum over j < K of (I - a H)^j dF/dw
 *
 * which tends to H^-1 dF/dw when a is below 2 / the greatest eigenvalue of H.  Lorraine,
 * Vicol and Duvenaud, Optimizing Millions of Hyperparameters by Implicit Differentiation,
 * 2019, arXiv:1911.02590, algorithm 3.
 *
 * Work: a gradient, and K products with H. */

#include "kernels/linalg/solver.h"
#include "train/research/task/bilevel/problem.h"

#include <string.h>

tally_status bilevel_neumann(bilevel_problem *p, tally_real *by)
{
    tally_real *product = p->path;

    TALLY_TRY(bilevel_gradient(p, p->w, p->zero_u, p->validation, p->v));
    memset(p->q, 0, p->length * sizeof *p->q);
    for (size_t j = 0; j < p->products; j++) {
        tally_linear_add(p->length, p->rate, p->v, p->q);
        if (j + 1 == p->products) break;
        TALLY_TRY(bilevel_hessian_product(p, p->w, p->v, product, by));
        tally_linear_add(p->length, -p->rate, product, p->v);
    }
    TALLY_TRY(bilevel_hessian_product(p, p->w, p->q, product, by));
    for (size_t i = 0; i < p->classes; i++)
        by[i] = -by[i];
    return TALLY_OK;
}
