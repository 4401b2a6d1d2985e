/* rounded.c — x rounded to the number format that tally_graph_round_by simulates.
 *
 * Its gradient is the identity, the straight-through estimator: Bengio, Léonard and
 * Courville, Estimating or Propagating Gradients Through Stochastic Neurons, 2013,
 * arXiv:1308.3432. */

#include "graph/op/op.h"

static tally_status run(const tally_call *c)
{
    const tally_rounded_options *o = c->options;

    o->round(o->options, c->x[0]->at, c->x[0]->count, c->y[0]->at);
    return TALLY_OK;
}

const tally_operation tally_op_rounded = {
    .about = {.name = "rounded",
              .brief = "x rounded to a simulated number format",
              .options_size = sizeof(tally_rounded_options)},
    .run = run,
    .gradient = tally_identity_gradient,
};
