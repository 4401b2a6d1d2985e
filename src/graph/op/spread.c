/* spread.c — broadcasts x to a larger shape. */

#include "graph/graph.h"
#include "graph/op/each.h"
#include "graph/op/op.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_shape *to = y->options;
    tally_shape joint;

    y->shape = *to;
    if (!tally_shape_join(to, &y->x[0]->shape, &joint) ||
        !tally_shape_equal(to, &joint))
        tally_graph_refuse_pair(g, "cannot be broadcast to", &y->x[0]->shape, to);
}

static tally_status run(const tally_call *c)
{
    const tally_values *x = c->x[0];
    tally_broadcast l = tally_broadcast_of(&c->y[0]->shape, &x->shape, &x->shape);
    tally_real *y = c->y[0]->at;

    for (size_t r = 0; r < l.runs && c->y[0]->count > 0; r++, y += l.run) {
        const tally_real *v = x->at + tally_broadcast_offset(&l, 0, r);

        for (size_t i = 0; i < l.run; i++)
            y[i] = l.advances[0] ? v[i] : *v;
    }
    return TALLY_OK;
}

const tally_operation tally_op_spread = {
    .about = {.name = "spread",
              .brief = "broadcast to a larger shape",
              .options_size = sizeof(tally_shape)},
    .shape = shape,
    .run = run,
    .gradient = tally_identity_gradient, /* derive.c sums it to the shape of x */
};
