/* tanh.c — y = tanh x. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static tally_lanes tanh_of(tally_lanes x, double none)
{
    (void)none;
    return tally_lanes_tanh(x);
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    tally_each(c, first, end, 0, tanh_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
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
