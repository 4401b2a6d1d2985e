/* stochastic_depth.c — drops a residual branch at random during training.
 *
 *     training    y = x b / (1 - rate),  b = 0 with probability `rate`, else 1
 *     evaluating  y = x
 *
 * Huang et al., Deep Networks with Stochastic Depth, 2016, arXiv:1603.09382.  It is the
 * last layer of a residual branch.  b is drawn per sample or, as in the paper, once per
 * step for all ranks.  The paper scales y down in evaluation; here it is scaled up in
 * training, as in dropout.c.  A dropped branch is still computed.  No weights. */

#include "model/layer/layer.h"

typedef struct stochastic_depth {
    double rate;
    int coin;
} stochastic_depth;

enum { EACH_SAMPLE, EACH_STEP };

static const tally_option options[] = {
    TALLY_OPTION(REAL, stochastic_depth, rate, "0.2", "[0, 1)",
                 "probability of dropping the block"),
    TALLY_OPTION(CHOICE, stochastic_depth, coin, "sample", "sample|step",
                 "whether each sample or each step draws its own drop decision"),
    TALLY_END,
};

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const stochastic_depth *o = l->options;

    (void)w;
    return tally_mask(g, x[0], 1 - o->rate, o->coin == EACH_STEP ? 0 : l->in);
}

const tally_layer_ops tally_layer_stochastic_depth = {
    .about = {.name = "stochastic_depth",
              .brief = "stochastic depth: drops a residual branch at random during "
                       "training", //
              .paper = "arXiv:1603.09382",
              .options = options,
              .options_size = sizeof(stochastic_depth),
              .brings = "provides training_noise"},
    .shape = tally_layer_keep_shape,
    .define = define,
};
