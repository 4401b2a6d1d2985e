/* times.c — y = a x. */

#include "graph/op/unary.h"

static tally_lanes function(tally_lanes x, tally_real a)
{
    return a * x;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_times(g, dy[0], *(const double *)y->options);
}

const tally_operation tally_op_times = {
    .about = {.name = "times",
              .brief = "a x for a fixed a",
              .options_size = sizeof(double)},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)},
};
