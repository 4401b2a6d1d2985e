/* tanh.c — y = tanh x. */

#include "graph/op/unary.h"

static tally_lanes function(tally_lanes x, tally_real)
{
    return tally_lanes_tanh(x);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *slope = tally_plus(g, tally_times(g, tally_mul(g, y, y), -1), 1);

    dx[0] = tally_mul(g, dy[0], slope);
}

const tally_operation tally_op_tanh = {
    .about = {.name = "tanh", .brief = "tanh x"},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)             },
};
