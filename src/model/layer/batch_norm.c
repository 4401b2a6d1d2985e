/* batch_norm.c — batch normalization.
 *
 *     training    y = gain (x - m) / sqrt(v + epsilon) + bias,  m, v: of the batch
 *                 M <- M + momentum (m - M),  V <- V + momentum (n/(n-1) v - V)
 *     evaluation  the same with the running M and V instead of m and v
 *
 * Ioffe and Szegedy, Batch Normalization: Accelerating Deep Network Training by
 * Reducing Internal Covariate Shift, 2015, arXiv:1502.03167, algorithms 1 and 2.  With
 * `sync`, m and v cover the samples of all ranks, so the result does not depend on the
 * number of ranks.  Without it they are per rank, and nothing is sent.  M and V are
 * buffers: evaluation uses their mean over ranks, and the optimizer does not update
 * them.  Training uses graph/op/batch_norm.c. */

#include "graph/op/op.h"
#include "model/layer/norm.h"

typedef struct batch_norm {
    double momentum, epsilon;
    bool sync;
} batch_norm;

static const tally_option options[] = {
    TALLY_OPTION(REAL, batch_norm, momentum, "0.1", "[0, 1]",
                 "weight of each batch in the running statistics"),
    TALLY_OPTION(REAL, batch_norm, epsilon, "1e-5", "(0, inf)",
                 "added to the variance"),
    TALLY_OPTION(FLAG, batch_norm, sync, "true", NULL,
                 "compute statistics over the samples of all ranks instead "
                 "of per rank"),
    TALLY_END,
};

enum { GAIN, BIAS, MEAN, VARIANCE };

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    size_t channels = tally_norm_channels(l);

    TALLY_TRY(tally_norm_shape(l, layout));
    TALLY_TRY(tally_layer_buffer(l, "mean", 1, &channels, 0));
    return tally_layer_buffer(l, "variance", 1, &channels, 1);
}

static tally_node *train(const batch_norm *o, tally_graph *g, tally_node *x,
                         tally_node *const *w)
{
    tally_batch_norm_options how = {o->epsilon, o->sync};
    tally_node *y = tally_apply(g, &tally_op_batch_norm, &how, 3,
                                (tally_node *[]){x, w[GAIN], w[BIAS]});
    tally_node *count = y + 3, *less = tally_plus(g, count, -1);
    /* Bessel's correction n/(n-1) = 1 + 1/(n-1), or 1 for a single value. */
    tally_node *more = tally_positive(g, tally_plus(g, less, -0.5));
    tally_node *of = tally_plus(g, tally_mul(g, more, tally_plus(g, less, -1)), 1);
    tally_node *unbiased =
        tally_mul(g, y + 2, tally_plus(g, tally_div(g, more, of), 1));

    tally_norm_update(g, w[MEAN], y + 1, o->momentum, count);
    tally_norm_update(g, w[VARIANCE], unbiased, o->momentum, count);
    return y;
}

static tally_node *evaluate(const batch_norm *o, tally_graph *g, tally_node *x,
                            tally_node *const *w)
{
    tally_node *deviation =
        tally_power(g, tally_plus(g, w[VARIANCE], o->epsilon), -0.5);
    tally_node *scale = tally_mul(g, w[GAIN], deviation);

    return tally_add(g, tally_mul(g, tally_sub(g, x, w[MEAN]), scale), w[BIAS]);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    return tally_graph_mode(g) == TALLY_EVALUATES ? evaluate(l->options, g, x[0], w)
                                                  : train(l->options, g, x[0], w);
}

const tally_layer_ops tally_layer_batch_norm = {
    .about = {.name = "batch_norm",
              .brief = "batch normalization: normalizes each channel, then scales "
                       "and shifts it", //
              .paper = "arXiv:1502.03167",
              .options = options,
              .options_size = sizeof(batch_norm),
              .brings = BATCH_STATISTICS_DECLARATION},
    .shape = shape,
    .init = tally_norm_init,
    .define = define,
    .takes_pictures = true,
};
