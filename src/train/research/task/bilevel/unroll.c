/* unroll.c — the hypergradient by backpropagation through unrolled training steps.
 *
 *     w[k + 1] = w[k] - a dG/dw(w[k], u),   k = 0..K-1
 *     v = dF/dw(w[K]),   for k = K-1..0:   dF/du -= a (d2G/du dw) v,   v <- v - a H v
 *
 * Maclaurin, Duvenaud and Adams, Gradient-based Hyperparameter Optimization through
 * Reversible Learning, 2015, arXiv:1502.03492, algorithm 2, for plain steps that are kept.
 *
 * It need not begin where dG/dw is 0.  Work: K gradients and K products with H.  Memory: the
 * weights after each step. */

#include "kernels/linalg/solver.h"
#include "train/research/task/bilevel/problem.h"

#include <string.h>

static tally_status step(bilevel_problem *p, size_t k)
{
    const tally_real *from = p->path + k * p->length;
    tally_real *to = p->path + (k + 1) * p->length, rate = (tally_real)p->rate,
               decay = (tally_real)p->decay;

    TALLY_TRY(bilevel_gradient(p, from, p->u, p->train, to));
    for (size_t i = 0; i < p->length; i++)
        to[i] = from[i] - rate * (to[i] + decay * from[i]);
    return TALLY_OK;
}

tally_status bilevel_unroll(bilevel_problem *p, tally_real *by)
{
    tally_real *part = p->q; /* of by; product behind it */
    size_t steps = p->products;

    memcpy(p->path, p->w, p->length * sizeof *p->w);
    for (size_t k = 0; k < steps; k++)
        TALLY_TRY(step(p, k));
    TALLY_TRY(bilevel_gradient(p, p->path + steps * p->length, p->zero_u, p->validation,
                               p->v));
    memset(by, 0, p->classes * sizeof *by);
    for (size_t k = steps; k-- > 0;) {
        /* What comes after w[k] is done with. */
        tally_real *product = p->path + (k + 1) * p->length;

        TALLY_TRY(
            bilevel_hessian_product(p, p->path + k * p->length, p->v, product, part));
        tally_linear_add(p->classes, -p->rate, part, by);
        tally_linear_add(p->length, -p->rate, product, p->v);
    }
    return TALLY_OK;
}
