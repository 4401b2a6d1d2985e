/* quasi_newton.c — the step that lbfgs, bfgs and sr1 share.
 *
 *     d <- -H g                        H: the inverse Hessian approximation
 *     t <- rate, or where the strong Wolfe conditions hold (wolfe.c)
 *     s <- t d,  w <- w + s
 *     y <- grad f(w) - g               H is updated with (s, y)
 *
 * Nocedal and Wright, Numerical Optimization, 2006, algorithm 6.1.  Both gradients of a
 * pair, and all losses of a search, use the step's own batch; otherwise y would contain
 * sampling noise.  Before the first pair the initial step is min(1, 1 / |g|_1) times
 * the learning rate, as in PyTorch.  H is reset if the direction barely descends, which
 * happens with sr1 (-g is used instead), or if the line search finds no lower loss.
 *
 * Each evaluation costs a gradient of the batch and its synchronization. */

#include "optim/optimizer/quasi_newton.h"

#include "kernels/vector/arrays.h"
#include "kernels/vector/dot.h"
#include "optim/optimizer/wolfe.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* One step; vectors in r->inner. */
typedef struct line_state {
    const tally_oracle *oracle;
    size_t length;
    const tally_real *from;             /* w before the step */
    tally_real *d, *to, *g, *workspace; /* `to` and g: from the last evaluation, at t */
    double t;
} line_state;

tally_status tally_quasi_newton_open(tally_rule *r)
{
    r->inner = tally_allocate(r->layout->length, 4 * sizeof(tally_real));
    if (r->inner) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the state of optimizer %s",
                      r->ops->about.name);
}

void tally_quasi_newton_close(tally_rule *r)
{
    free(r->inner);
}

static tally_status evaluate(void *context, double t, double *f, double *slope)
{
    line_state *x = context;

    tally_vector_copy(x->from, x->length, x->to);
    tally_vector_add((tally_real)t, x->d, x->length, x->to);
    TALLY_TRY(x->oracle->slope(x->oracle->context, x->to, x->g, f));
    x->t = t;
    *slope = tally_long_dot(x->g, x->d, x->length);
    return TALLY_OK;
}

/* The L1 norm and the maximum norm. */
static void norms(const tally_real *v, size_t n, double *sum, double *most)
{
    *sum = *most = 0;
    for (size_t i = 0; i < n; i++) {
        double size = fabs((double)v[i]);

        *sum += size;
        *most = size > *most ? size : *most;
    }
}

/* Returns the directional derivative along d.  If d barely descends, it becomes -g and
 * H is reset. */
static double ensure_descent(line_state *x, const tally_real *g, double *pairs)
{
    size_t n = x->length;
    double slope = tally_long_dot(g, x->d, n), square = tally_long_dot(g, g, n);

    if (slope < -1e-4 * sqrt(square * tally_long_dot(x->d, x->d, n))) return slope;
    *pairs = 0;
    for (size_t i = 0; i < n; i++)
        x->d[i] = -g[i];
    return -square;
}

static tally_status search(const tally_rule *r, line_state *x, double first,
                           double slope)
{
    const tally_quasi_newton *o = r->options;
    const tally_line line = {evaluate, x};
    tally_line_point at = {.slope = slope};
    double sum, reach;

    if (o->search == TALLY_SEARCH_NONE) return evaluate(x, first, &at.f, &at.slope);
    norms(x->d, x->length, &sum, &reach);
    TALLY_TRY(x->oracle->slope(x->oracle->context, NULL, NULL, &at.f));
    TALLY_TRY(tally_wolfe(&line, first, reach, &at));
    if (at.t < x->t || at.t > x->t) return evaluate(x, at.t, &at.f, &at.slope);
    return TALLY_OK;
}

tally_status tally_quasi_newton_apply(tally_rule *r, const tally_step *t,
                                      const tally_curvature *curvature,
                                      const tally_real *g, tally_real *w)
{
    size_t n = r->layout->length;
    tally_real *workspace = r->inner;
    line_state x = {
        t->oracle,         n, w, workspace, workspace + n, workspace + 2 * n,
        workspace + 3 * n, 0};
    double *pairs = r->state.at[0], first = t->rate, sum, most;

    norms(g, n, &sum, &most);
    if (!(sum > 0) || !(t->rate > 0)) return TALLY_OK;
    if (*pairs < 1) first *= fmin(1, 1 / sum);
    curvature->direction(r, g, x.d);
    double slope = ensure_descent(&x, g, pairs);
    if (slope > -1e-14) return TALLY_OK; /* nothing to gain, as in PyTorch */
    TALLY_TRY(search(r, &x, first, slope));
    if (!(x.t > 0)) {
        *pairs = 0;
        return TALLY_OK;
    }
    memcpy(w, x.to, n * sizeof *w);
    for (size_t i = 0; i < n; i++) {
        x.d[i] *= (tally_real)x.t;
        x.g[i] -= g[i];
    }
    curvature->update(r, x.d, x.g, x.workspace);
    return TALLY_OK;
}
