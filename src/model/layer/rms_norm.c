/* rms_norm.c — RMS normalization: layer normalization without the mean and the bias.
 *
 *     y = gain x / sqrt(mean of x^2 + epsilon)
 *
 * Zhang and Sennrich, Root Mean Square Layer Normalization, 2019, arXiv:1910.07467.  The
 * mean is over the last axis.  The operation is graph/op/rms_norm.c. */

#include "graph/op/op.h"
#include "model/layer/norm.h"

typedef struct rms_norm {
    double epsilon;
    bool unit_offset;
} rms_norm;

static const tally_option options[] = {
    TALLY_OPTION(REAL, rms_norm, epsilon, "1e-5", "(0, inf)",
                 "added to the mean square"),
    TALLY_OPTION(FLAG, rms_norm, unit_offset, "false", NULL,
                 "scale by 1 + gain, as Gemma does; the gain then starts at 0"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const size_t channels = tally_norm_channels(l);

    l->to = l->from;
    return tally_layer_tensor(l, layout, "gain", TALLY_GAIN, 1, &channels);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const rms_norm *o = l->options;

    (void)seed;
    for (size_t i = 0; i < l->span.count; i++)
        w[l->span.first + i] = o->unit_offset ? 0 : 1;
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const rms_norm *o = l->options;

    return tally_rms_norm(g, x[0], o->unit_offset ? tally_plus(g, w[0], 1) : w[0],
                          o->epsilon);
}

const tally_layer_ops tally_layer_rms_norm = {
    .about = {.name = "rms_norm",
              .brief = "RMSNorm: divides the last axis by its root mean square, then "
                       "scales it", //
              .paper = "arXiv:1910.07467",
              .options = options,
              .options_size = sizeof(rms_norm),
              .brings = "provides replaceable"},
    .shape = shape,
    .init = init,
    .define = define,
};
