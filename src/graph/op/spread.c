/* spread.c — broadcasts x to a larger shape. */

#include "graph/graph.h"
#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_shape *to = y->options;
    tally_shape joint;

    y->shape = *to;
    if (!tally_shape_join(to, &y->x[0]->shape, &joint) ||
        !tally_shape_equal(to, &joint))
        tally_graph_refuse_pair(g, "cannot be broadcast to", &y->x[0]->shape, to);
}

static tally_lanes first_of(tally_lanes a, tally_lanes b)
{
    (void)b;
    return a;
}

static void spread_values(const tally_call *c, size_t first, size_t end)
{
    tally_each_pair(
        &(tally_call){
            .x = (const tally_values *[]){c->x[0], c->x[0]},
                .y = c->y
    },
        first, end, first_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, spread_values);
}

const tally_operation tally_op_spread = {
    .about = {.name = "spread",
              .brief = "broadcast to a larger shape",
              .options_size = sizeof(tally_shape)},
    .shape = shape,
    .run = run,
    .gradient = tally_identity_gradient, /* derive.c sums it to the shape of x */
};
