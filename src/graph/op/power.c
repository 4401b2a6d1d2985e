/* power.c — y = x^p for a fixed p; the exponents that norms use avoid pow. */

#include "graph/op/op.h"
#include "graph/op/rows.h"
#include "kernels/vector/elementary.h"

#include <math.h>

static double power_of(double x, double p)
{
    if (p == -1) return 1 / x;
    if (p == 2) return x * x;
    if (p == 0.5) return sqrt(x);
    if (p == -0.5) return 1 / sqrt(x);
    return tally_math_pow(x, p);
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    const tally_real *x = c->x[0]->at;
    const double p = *(const double *)c->options;
    tally_real *y = c->y[0]->at;

    for (size_t i = first; i < end; i++)
        y[i] = (tally_real)power_of((double)x[i], p);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const double p = *(const double *)y->options;

    dx[0] = tally_mul(g, dy[0], tally_times(g, tally_power(g, y->x[0], p - 1), p));
}

const tally_operation tally_op_power = {
    .about = {.name = "power",
              .brief = "x^p for a fixed p",
              .options_size = sizeof(double)},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)},
};
