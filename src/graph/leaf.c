/* leaf.c — inputs, labels and buffers: nodes whose values the pass supplies. */

#include "graph/graph.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_leaf *leaf = y->options;

    (void)g;
    y->shape = leaf->shape;
}

const tally_operation tally_leaf_input = {
    .about = {.name = "input", .options_size = sizeof(tally_leaf)},
    .shape = shape,
};

const tally_operation tally_leaf_buffer = {
    .about = {.name = "buffer", .options_size = sizeof(tally_leaf)},
    .shape = shape,
};

const tally_operation tally_leaf_classes = {
    .about = {.name = "classes", .options_size = sizeof(tally_leaf)},
    .shape = shape,
};

tally_node *tally_input(tally_graph *g, size_t slot, size_t offset, tally_shape s)
{
    return tally_apply(g, &tally_leaf_input, &(tally_leaf){slot, offset, s}, 0, NULL);
}

tally_node *tally_buffer(tally_graph *g, size_t offset, tally_shape s)
{
    return tally_apply(g, &tally_leaf_buffer, &(tally_leaf){0, offset, s}, 0, NULL);
}

tally_node *tally_classes_each(tally_graph *g, size_t each)
{
    tally_leaf leaf = {.shape = tally_rows_of(0, NULL)};

    leaf.shape.size[0] = each;
    return tally_apply(g, &tally_leaf_classes, &leaf, 0, NULL);
}

tally_node *tally_classes(tally_graph *g)
{
    return tally_classes_each(g, 1);
}
