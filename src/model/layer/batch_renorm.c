/* batch_renorm.c — batch renormalization.
 *
 *     training    y = gain (r (x - m) / s + d) + bias,    m, s: of the batch
 *                 r = s / S within [1 / r_most, r_most],  d = (m - M) / S within ±d_most
 *                 M <- M + momentum (m - M),  S <- S + momentum (s - S)
 *     evaluating  y = gain (x - M) / S + bias
 *
 * Ioffe, Batch Renormalization: Towards Reducing Minibatch Dependence in
 * Batch-Normalized Models, 2017, arXiv:1702.03275, algorithms 1 and 2.  No gradient
 * flows through r and d.  In the first `plain` batches r = 1 and d = 0, which is batch
 * norm.  Then both bounds grow linearly over `ramp` batches, as in section 4.  `sync`,
 * M and S are as in batch_norm.c; a third buffer counts the batches.  By default the bounds
 * start to grow after 500 batches; the paper waits for 5,000. */

#include "graph/op/op.h"
#include "model/layer/norm.h"

typedef struct batch_renorm {
    double momentum, epsilon, r_most, d_most;
    uint64_t plain, ramp;
    bool sync;
} batch_renorm;

static const tally_option options[] = {
    TALLY_OPTION(REAL, batch_renorm, momentum, "0.1", "[0, 1]",
                 "weight of each batch in the running statistics"),
    TALLY_OPTION(REAL, batch_renorm, epsilon, "1e-5", "(0, inf)",
                 "added to the variance"),
    TALLY_OPTION(REAL, batch_renorm, r_most, "3", "[1, inf)",
                 "largest correction factor r of the batch's standard deviation"),
    TALLY_OPTION(REAL, batch_renorm, d_most, "5", "[0, inf)",
                 "largest correction d of the batch's mean, in standard "
                 "deviations"),
    TALLY_OPTION(COUNT, batch_renorm, plain, "500", "[0, 1e6]",
                 "number of initial batches without correction, as in batch_norm"),
    TALLY_OPTION(COUNT, batch_renorm, ramp, "2000", "[1, 1e6]",
                 "number of later batches over which the bounds grow to "
                 "r_most and d_most"),
    TALLY_OPTION(FLAG, batch_renorm, sync, "true", NULL,
                 "compute statistics over the samples of all ranks instead "
                 "of per rank"),
    TALLY_END,
};

enum { GAIN, BIAS, MEAN, DEVIATION, BATCHES };

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    size_t channels = tally_norm_channels(l), one = 1;

    TALLY_TRY(tally_norm_shape(l, layout));
    TALLY_TRY(tally_layer_buffer(l, "mean", 1, &channels, 0));
    TALLY_TRY(tally_layer_buffer(l, "deviation", 1, &channels, 1));
    return tally_layer_buffer(l, "batches", 1, &one, 0);
}

/* x clamped to [low, high]. */
static tally_node *bound(tally_graph *g, tally_node *x, tally_node *low,
                         tally_node *high)
{
    tally_node *above_low = tally_relu(g, tally_sub(g, x, low));
    tally_node *above_high = tally_relu(g, tally_sub(g, x, high));

    return tally_add(g, low, tally_sub(g, above_low, above_high));
}

/* 0 in the first batches, then rising to 1. */
static tally_node *find_growth(const batch_renorm *o, tally_graph *g,
                               tally_node *batches)
{
    tally_node *after = tally_plus(g, batches, -(double)o->plain);

    return bound(g, tally_times(g, after, 1 / (double)o->ramp), tally_constant(g, 0),
                 tally_constant(g, 1));
}

static tally_node *train(const tally_layer *l, tally_graph *g, tally_node *x,
                         tally_node *const *w)
{
    const batch_renorm *o = l->options;
    const tally_batch_norm_options how = {o->epsilon, o->sync};
    size_t channels = tally_norm_channels(l);
    tally_shape each = tally_shape_of(1, &channels);
    tally_node *one = tally_spread(g, tally_constant(g, 1), each);
    tally_node *zero = tally_spread(g, tally_constant(g, 0), each);
    tally_node *y =
        tally_apply(g, &tally_op_batch_norm, &how, 3, (tally_node *[]){x, one, zero});
    tally_node *mean = tally_stop(g, y + 1), *count = y + 3;
    tally_node *s =
        tally_power(g, tally_plus(g, tally_stop(g, y + 2), o->epsilon), 0.5);
    tally_node *growth = find_growth(o, g, w[BATCHES]);
    tally_node *r_most = tally_plus(g, tally_times(g, growth, o->r_most - 1), 1);
    tally_node *d_most = tally_times(g, growth, o->d_most);
    tally_node *r =
        bound(g, tally_div(g, s, w[DEVIATION]), tally_power(g, r_most, -1), r_most);
    tally_node *d = bound(g, tally_div(g, tally_sub(g, mean, w[MEAN]), w[DEVIATION]),
                          tally_times(g, d_most, -1), d_most);

    tally_norm_update(g, w[MEAN], mean, o->momentum, count);
    tally_norm_update(g, w[DEVIATION], s, o->momentum, count);
    tally_update(g, w[BATCHES], tally_plus(g, w[BATCHES], 1));
    return tally_add(g, tally_mul(g, y, tally_mul(g, r, w[GAIN])),
                     tally_add(g, tally_mul(g, d, w[GAIN]), w[BIAS]));
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    if (tally_graph_mode(g) != TALLY_EVALUATES) return train(l, g, x[0], w);
    tally_node *scale = tally_div(g, w[GAIN], w[DEVIATION]);

    return tally_add(g, tally_mul(g, tally_sub(g, x[0], w[MEAN]), scale), w[BIAS]);
}

const tally_layer_ops tally_layer_batch_renorm = {
    .about = {.name = "batch_renorm",
              .brief = "batch renormalization: batch norm corrected towards the "
                       "running statistics", //
              .paper = "arXiv:1702.03275",
              .options = options,
              .options_size = sizeof(batch_renorm),
              .brings = BATCH_STATISTICS_DECLARATION},
    .shape = shape,
    .init = tally_norm_init,
    .define = define,
    .takes_pictures = true,
};
