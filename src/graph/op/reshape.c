/* reshape.c — a view of the same values with another shape. */

#include "graph/op/op.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_shape *to = y->options, *from = &y->x[0]->shape;

    y->shape = *to;
    if (tally_shape_values(from) != tally_shape_values(to) || from->set != to->set)
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "cannot reshape %zu values to a shape of %zu values",
                           tally_shape_values(from), tally_shape_values(to));
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_reshape(g, dy[0], y->x[0]->shape);
}

const tally_operation tally_op_reshape = {
    .about = {.name = "reshape",
              .brief = "the same values in another shape",
              .options_size = sizeof(tally_shape)},
    .shape = shape,
    .gradient = gradient,
    .is_view = true,
};
