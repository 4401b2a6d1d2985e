/* dense.c — a dense inverse Hessian, for bfgs and sr1. */

#include "optim/optimizer/dense.h"

#include "kernels/vector/arrays.h"
#include "kernels/vector/dot.h"
#include "kernels/vector/ranges.h"

#include <string.h>

enum { H = 1, LENGTH_MOST = 20000 };

const tally_slot tally_dense_slots[] = {
    TALLY_QUASI_NEWTON_SLOT, {"h", TALLY_SHARED, TALLY_OWN_LENGTH},
     TALLY_END
};

tally_status tally_dense_open(tally_rule *r)
{
    size_t n = r->layout->length;

    if (n > LENGTH_MOST)
        return TALLY_FAIL(
            OPTION,
            "optimizer %s stores a dense inverse Hessian, and the model "
            "has %zu weights: use lbfgs, or a model of at most %d weights",
            r->ops->about.name, n, LENGTH_MOST);
    TALLY_TRY(tally_state_resize(&r->state, H, n * n));
    return tally_quasi_newton_open(r);
}

tally_real *tally_dense_row(const tally_rule *r, size_t i)
{
    return (tally_real *)r->state.at[H] + i * r->layout->length;
}

void tally_dense_scale(tally_rule *r, double factor)
{
    memset(r->state.at[H], 0, r->state.bytes[H]);
    for (size_t i = 0; i < r->layout->length; i++)
        tally_dense_row(r, i)[i] = (tally_real)factor;
}

typedef struct product {
    const tally_rule *r;
    double sign;
    const tally_real *v;
    tally_real *to;
} product;

static void multiply_rows(const void *context, size_t first, size_t end)
{
    const product *p = context;
    const size_t n = p->r->layout->length;

    for (size_t i = first; i < end; i++)
        p->to[i] = (tally_real)(p->sign * tally_dot(tally_dense_row(p->r, i), p->v, n));
}

void tally_dense_times(const tally_rule *r, double sign, const tally_real *v,
                       tally_real *to)
{
    size_t n = r->layout->length;

    tally_share_range(n, n, multiply_rows, &(product){r, sign, v, to});
}

void tally_dense_direction(tally_rule *r, const tally_real *g, tally_real *d)
{
    if (*(const double *)r->state.at[0] > 0)
        tally_dense_times(r, -1, g, d);
    else
        tally_vector_scale(-1, g, r->layout->length, d);
}
