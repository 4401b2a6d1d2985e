/* readout.c — a linear classifier on the mean of the patches.
 *
 *     z = W N(mean over patches p of x[p]) + b
 *
 * N normalizes the channels, without a gain or a bias.  Ren, Kornblith, Liao and Hinton,
 * Scaling Forward Gradient With Local Losses, 2022, arXiv:2210.03310. */

#include "model/layer/norm.h"
#include "model/layer/projection.h"

#include <math.h>

typedef struct readout {
    uint64_t out;
} readout;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, readout, out, "1", "[1, 2147483647]", "number of outputs"),
    TALLY_END,
};

static size_t channels_of(const tally_layer *l)
{
    return l->from.count > 2 ? l->in / l->from.size[1] : l->in;
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    l->out = (size_t)((const readout *)l->options)->out;
    return tally_projection_add(l, layout, "", (size_t[]){l->out, channels_of(l)},
                                true);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const double deviation = 0.5 / sqrt((double)channels_of(l));

    tally_layer_init_by_kind(l, seed, deviation, deviation, w);
    return TALLY_OK;
}

static double flops(const tally_layer *l, size_t batch)
{
    return 6 * (double)batch * (double)l->out * (double)channels_of(l);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const size_t channels = channels_of(l), patches = l->in / channels;
    tally_node *y =
        tally_reshape(g, x[0], tally_rows_of(2, (size_t[]){patches, channels}));

    if (patches > 1) y = tally_mean_over(g, y, TALLY_SIZE(1));
    y = tally_norm_plain(g, tally_reshape(g, y, tally_rows_of(1, &channels)));
    return tally_add(g, tally_matmul_nt(g, y, w[0]), w[1]);
}

const tally_layer_ops tally_layer_readout = {
    .about = {.name = "readout",
              .brief = "linear classifier on the normalized mean of the patches",
              .paper = "arXiv:2210.03310",
              .options = options,
              .options_size = sizeof(readout)},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
