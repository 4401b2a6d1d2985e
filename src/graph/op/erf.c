/* erf.c — y = erf x, the error function. */

#include "graph/op/unary.h"
#include "kernels/machine/reproducible.h"

/* The bits of SLEEF's erf differ between its versions 3.5 and 3.9; those of erfc do not. */
static tally_lanes function(tally_lanes x, tally_real)
{
    if (tally_is_reproducible()) return 1 - tally_lanes_erfc(x);
    return TALLY_SLEEF(erf, u10, x);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const double at_0 = 1.12837916709551257390; /* 2 / sqrt pi */
    tally_node *x = y->x[0],
               *bell = tally_exp(g, tally_times(g, tally_mul(g, x, x), -1));

    dx[0] = tally_mul(g, dy[0], tally_times(g, bell, at_0));
}

const tally_operation tally_op_erf = {
    .about = {.name = "erf", .brief = "erf x"},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)            },
};
