/* exp.c — y = e^x. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static tally_lanes exp_of(tally_lanes x, double none)
{
    (void)none;
    return tally_lanes_exp(x);
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    tally_each(c, first, end, 0, exp_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_mul(g, dy[0], y);
}

const tally_operation tally_op_exp = {
    .about = {.name = "exp", .brief = "e^x"},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)            },
};
