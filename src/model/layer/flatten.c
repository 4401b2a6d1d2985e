/* flatten.c — flattens each sample to a vector, channels innermost. */

#include "model/layer/layer.h"

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    (void)layout;
    l->to = tally_rows_of(1, &l->in);
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    (void)w;
    return tally_reshape(g, x[0], l->to);
}

const tally_layer_ops tally_layer_flatten = {
    .about = {.name = "flatten",
              .brief = "flattens each sample to a vector",
              .paper = ""},
    .shape = shape,
    .define = define,
};
