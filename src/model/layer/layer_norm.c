/* layer_norm.c — layer normalization.
 *
 *     y = gain (x - mean of x) / sqrt(variance of x + epsilon) + bias
 *
 * Ba, Kiros and Hinton, Layer Normalization, 2016, arXiv:1607.06450.  Means are over
 * the last axis: a sample's features, or those of one position.  Samples are
 * independent, so training equals evaluation.  The operation is
 * graph/op/layer_norm.c. */

#include "graph/op/op.h"
#include "model/layer/norm.h"

typedef struct layer_norm {
    double epsilon;
} layer_norm;

static const tally_option options[] = {
    TALLY_OPTION(REAL, layer_norm, epsilon, "1e-5", "(0, inf)",
                 "added to the variance"),
    TALLY_END,
};

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const layer_norm *o = l->options;

    return tally_apply(g, &tally_op_layer_norm, &o->epsilon, 3,
                       (tally_node *[]){x[0], w[0], w[1]});
}

const tally_layer_ops tally_layer_layer_norm = {
    .about = {.name = "layer_norm",
              .brief = "layer normalization: normalizes the last axis, then scales "
                       "and shifts it", //
              .paper = "arXiv:1607.06450",
              .options = options,
              .options_size = sizeof(layer_norm)},
    .shape = tally_norm_shape,
    .init = tally_norm_init,
    .define = define,
};
