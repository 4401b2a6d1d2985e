/* my_rms_norm.c — RMS normalization over the last axis, then a gain for each channel.
 *
 *     y = gain x / sqrt(mean(x^2) + epsilon)
 *
 * Zhang and Sennrich, Root Mean Square Layer Normalization, 2019, arXiv:1910.07467.
 * d = the size of the last axis. */

#include "model/layer/layer.h"

typedef struct my_rms_norm {
    double epsilon;
} my_rms_norm;

static const tally_option options[] = {TALLY_OPTION(REAL, my_rms_norm, epsilon, "1e-6",
                                                    "(0, inf)",
                                                    "added to the mean square"),
                                       TALLY_END};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const size_t width = l->from.size[l->from.count - 1];

    l->to = l->from;
    return tally_layer_tensor(l, layout, "gain", TALLY_GAIN, 1, &width);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    (void)seed;
    for (size_t i = 0; i < l->span.count; i++)
        w[l->span.first + i] = 1;
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const my_rms_norm *o = l->options;
    tally_node *square = tally_mean_over(g, tally_mul(g, x[0], x[0]), TALLY_LAST);
    tally_node *scale = tally_power(g, tally_plus(g, square, o->epsilon), -0.5);

    return tally_mul(g, tally_mul(g, x[0], scale), w[0]);
}

const tally_layer_ops tally_layer_my_rms_norm = {
    .about = {.name = "my_rms_norm",
              .brief = "RMS normalization",
              .paper = "arXiv:1910.07467",
              .options = options,
              .options_size = sizeof(my_rms_norm)},
    .shape = shape,
    .init = init,
    .define = define,
};
