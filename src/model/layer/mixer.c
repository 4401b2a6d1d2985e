/* mixer.c — a linear layer of LocalMixer, between two normalizations.
 *
 *     mixes=patches    y[., c] = N(W N(x)[., c] + b)       W: patches × patches
 *     mixes=channels   y[p] = N(W N(x[p]) + b)             W: out × channels
 *     mixes=groups     y[p, g] = N(W[g] N(x[p, g]) + b[g]) W: out × channels / groups
 *
 * x is patches × channels, and N normalizes the channels of a patch p, or of its group g,
 * without a gain or a bias.  The last two forms return patches × groups × out / groups.
 * Ren, Kornblith, Liao and Hinton, Scaling Forward Gradient With Local Losses, 2022,
 * arXiv:2210.03310. */

#include "graph/graph.h"
#include "model/layer/norm.h"
#include "model/layer/projection.h"

#include <math.h>

typedef struct mixer {
    int mixes;
    uint64_t out, groups;
} mixer;

enum { PATCHES, CHANNELS, GROUPS };

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, mixer, mixes, "channels", "patches|channels|groups",
                 "what is mixed: the patches, all channels of a patch, or the channels "
                 "within each group"),
    TALLY_OPTION(COUNT, mixer, out, "0", "[0, 2147483647]",
                 "number of output channels; 0: as many as the input has"),
    TALLY_OPTION(COUNT, mixer, groups, "1", "[1, 65536]",
                 "number of equally sized groups of channels"),
    TALLY_END,
};

typedef struct sizes {
    size_t patches, in, out, groups; /* in, out: channels */
    size_t rows, columns;            /* of W */
} sizes;

static sizes sizes_of(const tally_layer *l)
{
    const mixer *o = l->options;
    sizes s = {.patches = l->from.count > 2 ? l->from.size[1] : 1,
               .groups = (size_t)o->groups};

    s.in = l->in / s.patches;
    s.out = o->out ? (size_t)o->out : s.in;
    s.rows = o->mixes == PATCHES ? s.patches : s.out;
    s.columns =
        o->mixes == PATCHES ? s.patches : s.in / (o->mixes == GROUPS ? s.groups : 1);
    return s;
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const int mixes = ((const mixer *)l->options)->mixes;
    const sizes s = sizes_of(l);
    const size_t odd = s.out % s.groups ? s.out : mixes == GROUPS ? s.in : 0;

    if (mixes == PATCHES && (s.out != s.in || s.groups > 1))
        return TALLY_FAIL(
            OPTION, "layer %s: mixes=patches takes neither out nor groups", l->name);
    if (odd % s.groups)
        return TALLY_FAIL(OPTION, "layer %s: %zu channels do not form %zu equal groups",
                          l->name, odd, s.groups);
    l->to = mixes == PATCHES
                ? tally_rows_of(2, (size_t[]){s.patches, s.in})
                : tally_rows_of(3, (size_t[]){s.patches, s.groups, s.out / s.groups});
    return tally_projection_add(l, layout, "", (size_t[]){s.rows, s.columns}, true);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const double deviation = 1 / sqrt((double)sizes_of(l).columns);

    tally_layer_init_by_kind(l, seed, deviation, deviation, w);
    return TALLY_OK;
}

static double flops(const tally_layer *l, size_t batch)
{
    return 6 * (double)batch * (double)l->out * (double)sizes_of(l).columns;
}

/* N of each of the groups; x and the result are patches × channels. */
static tally_node *normalize(tally_graph *g, tally_node *x, size_t groups)
{
    const size_t *size = x->shape.size;

    if (g->status) return x;
    tally_shape grouped =
        tally_rows_of(2, (size_t[]){size[1] * groups, size[2] / groups});

    return tally_reshape(g, tally_norm_plain(g, tally_reshape(g, x, grouped)),
                         x->shape);
}

/* W x for a block-diagonal W, whose blocks are stacked in w. */
static tally_node *multiply_groups(tally_graph *g, tally_node *x, tally_node *w,
                                   sizes s)
{
    const size_t rows = s.rows / s.groups;
    tally_node *y = NULL;

    for (size_t k = 0; k < s.groups; k++) {
        tally_node *own =
            tally_matmul_nt(g, tally_slice(g, x, 2, k * s.columns, s.columns),
                            tally_slice(g, w, 0, k * rows, rows));

        own = tally_pad(g, own, 2, k * rows, s.rows);
        y = y ? tally_add(g, y, own) : own;
    }
    return y;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    static const size_t transposed[] = {0, 2, 1};
    const int mixes = ((const mixer *)l->options)->mixes;
    const sizes s = sizes_of(l);
    const size_t groups = mixes == GROUPS ? s.groups : 1;
    tally_node *y =
        tally_reshape(g, x[0], tally_rows_of(2, (size_t[]){s.patches, s.in}));

    y = normalize(g, y, groups);
    if (mixes == PATCHES) y = tally_permute(g, y, transposed);
    y = groups > 1 ? multiply_groups(g, y, w[0], s) : tally_matmul_nt(g, y, w[0]);
    y = tally_add(g, y, w[1]);
    if (mixes == PATCHES) y = tally_permute(g, y, transposed);
    return tally_reshape(g, normalize(g, y, groups), l->to);
}

const tally_layer_ops tally_layer_mixer = {
    .about = {.name = "mixer",
              .brief = "LocalMixer's normalized linear layer over patches, channels or "
                       "groups of channels", //
              .paper = "arXiv:2210.03310",
              .options = options,
              .options_size = sizeof(mixer)},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
