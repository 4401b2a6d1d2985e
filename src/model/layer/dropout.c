/* dropout.c — sets random values to 0 during training, and scales up the others.
 *
 *     training    y = x b / (1 - rate),  b = 0 with probability `rate`, else 1
 *     evaluating  y = x
 *
 * Srivastava et al., Dropout: A Simple Way to Prevent Neural Networks from Overfitting,
 * 2014, as inverted dropout, so that evaluation costs nothing.  b depends only on the
 * step, sample and position (graph/op/mask.c), not on the number of ranks.  No weights,
 * and nothing is saved for the backward pass. */

#include "model/layer/layer.h"

typedef struct dropout {
    double rate;
} dropout;

static const tally_option options[] = {
    TALLY_OPTION(REAL, dropout, rate, "0.5", "[0, 1)", "dropout probability"),
    TALLY_END,
};

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const dropout *o = l->options;

    (void)w;
    return tally_mask(g, x[0], 1 - o->rate, 1);
}

const tally_layer_ops tally_layer_dropout = {
    .about = {.name = "dropout",
              .brief = "dropout: sets random values to 0 during training",
              .paper = "Srivastava et al. 2014",
              .options = options,
              .options_size = sizeof(dropout),
              .brings = "provides training_noise"},
    .shape = tally_layer_keep_shape,
    .define = define,
};
