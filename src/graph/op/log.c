/* log.c — y = ln x. */

#include "graph/op/unary.h"

static tally_lanes function(tally_lanes x, tally_real)
{
    return tally_lanes_log(x);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_mul(g, dy[0], tally_power(g, y->x[0], -1));
}

const tally_operation tally_op_log = {
    .about = {.name = "log", .brief = "ln x"},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)            },
};
