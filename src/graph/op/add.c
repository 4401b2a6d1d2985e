/* add.c — y = a + b, elementwise with broadcasting. */

#include "graph/graph.h"
#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static tally_lanes add(tally_lanes a, tally_lanes b)
{
    return a + b;
}

static void add_values(const tally_call *c, size_t first, size_t end)
{
    tally_each_pair(c, first, end, add);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, add_values);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    (void)g, (void)y;
    dx[0] = dy[0];
    dx[1] = dy[0];
}

const tally_operation tally_op_add = {
    .about = {.name = "add", .brief = "a + b"},
    .shape = tally_shape_pair,
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0) | TALLY_SIZE(1)            },
};
