/* erf.c — y = erf x, the error function. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"
#include "kernels/machine/reproducible.h"

/* The bits of SLEEF's erf differ between its versions 3.5 and 3.9; those of erfc do not. */
static tally_lanes erf_of(tally_lanes x, double none)
{
    (void)none;
    if (tally_is_reproducible()) return 1 - tally_lanes_erfc(x);
    return TALLY_SLEEF(erf, u10, x);
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    tally_each(c, first, end, 0, erf_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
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
