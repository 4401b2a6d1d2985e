/* function_oracle.c — an oracle over a test function, for optimizers that re-evaluate
 * the loss. */

#include "optim/optimizer/function_oracle.h"

#include <stdlib.h>

static tally_status slope(void *context, const tally_real *at, tally_real *g,
                          double *loss)
{
    function_oracle *a = context;
    tally_real *own = tally_allocate(a->d, sizeof *own);

    a->looks += at != NULL;
    *loss = a->value(a->of, at ? at : a->here, g ? g : own);
    free(own);
    return TALLY_OK;
}

/* (g(at + h v) - g(at - h v)) / 2h */
static tally_status curve(void *context, const tally_real *at, const tally_real *v,
                          tally_real *product)
{
    const double h = sizeof *v == sizeof(double) ? 1e-4 : 1e-2;
    function_oracle *a = context;
    tally_real *near = tally_allocate(2 * a->d, sizeof *near), *g = near + a->d;

    for (int side = -1; side <= 1; side += 2) {
        for (size_t i = 0; i < a->d; i++)
            near[i] = at[i] + (tally_real)(side * h) * v[i];
        a->value(a->of, near, g);
        for (size_t i = 0; i < a->d; i++)
            product[i] =
                (side < 0 ? 0 : product[i]) + g[i] * (tally_real)(side / (2 * h));
    }
    free(near);
    return TALLY_OK;
}

static tally_status deal(void *context, tally_status (*work)(void *of, size_t i),
                         void *of, size_t count, const tally_span *spans, tally_real *v)
{
    (void)context;
    (void)spans;
    (void)v;
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(work(of, i));
    return TALLY_OK;
}

tally_oracle function_oracle_open(function_oracle *a)
{
    return (tally_oracle){slope, curve, deal, a};
}
