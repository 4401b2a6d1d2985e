/* exp.c — y = e^x. */

#include "graph/op/unary.h"

static tally_lanes function(tally_lanes x, tally_real)
{
    return tally_lanes_exp(x);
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
