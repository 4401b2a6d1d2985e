/* conv.c — 2-D convolution.
 *
 *     y[i][o] = b[o] + sum over taps k and channels c of W[o][c][k] x[i stride + k][c]
 *
 * LeCun et al., Gradient-Based Learning Applied to Document Recognition, 1998; He et
 * al., 2015, arXiv:1502.01852, for the initialization.  x: height × width × channels.
 * y: output height × output width × out.  W: out × channels / groups × size.  Each of
 * the three forms in graph/op/convolve.c costs 2 × output positions × weights FLOPs per
 * sample. */

#include "graph/op/op.h"
#include "model/layer/init.h"
#include "model/layer/sliding.h"

typedef struct conv {
    uint64_t out, groups;
    tally_sizes size, stride, pad, dilation;
    bool bias;
    int init;
} conv;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, conv, out, "16", "[1, 2147483647]",
                 "number of output channels"),
    TALLY_OPTION(SIZES, conv, size, "3", "[1, 65535]",
                 "kernel size: one number, or height x width as in 3x5"),
    TALLY_OPTION(SIZES, conv, stride, "1", "[1, 65535]", "stride of the kernel"),
    TALLY_OPTION(SIZES, conv, pad, "0", "[0, 65535]", "zero padding around the image"),
    TALLY_OPTION(SIZES, conv, dilation, "1", "[1, 65535]",
                 "spacing between kernel elements"),
    TALLY_OPTION(COUNT, conv, groups, "1", "[1, 2147483647]",
                 "number of channel groups, each convolved separately"),
    TALLY_OPTION(FLAG, conv, bias, "true", NULL, "add a bias to each output channel"),
    TALLY_OPTION(CHOICE, conv, init, "he", TALLY_INIT_WORDS, "weight initialization"),
    TALLY_END,
};

static tally_status find_shape(const tally_layer *l, tally_conv *c)
{
    const conv *o = l->options;

    TALLY_TRY(tally_layer_slide(
        l, (tally_sliding_sizes){&o->size, &o->stride, &o->pad, &o->dilation}, &c->x));
    c->out = (size_t)o->out;
    c->groups = (size_t)o->groups;
    if (c->out % c->groups > 0 || c->x.channels % c->groups > 0)
        return TALLY_FAIL(MISMATCH,
                          "layer %s: %zu input channels and %zu output channels must "
                          "both be divisible by %zu groups",
                          l->name, c->x.channels, c->out, c->groups);
    return TALLY_OK;
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const conv *o = l->options;
    tally_conv c;

    TALLY_TRY(find_shape(l, &c));
    l->to = tally_rows_of(
        3, (size_t[]){tally_sliding_out(&c.x, 0), tally_sliding_out(&c.x, 1), c.out});
    TALLY_TRY(tally_layer_tensor(
        l, layout, "weight", TALLY_WEIGHT, 4,
        (size_t[]){c.out, c.x.channels / c.groups, c.x.size[0], c.x.size[1]}));
    if (o->bias)
        TALLY_TRY(tally_layer_tensor(l, layout, "bias", TALLY_BIAS, 1, &c.out));
    return TALLY_OK;
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const conv *o = l->options;
    tally_conv c;

    TALLY_TRY(find_shape(l, &c));
    tally_fans fans = {tally_conv_fan_in(&c),
                       c.out / c.groups * c.x.size[0] * c.x.size[1]};

    tally_init_layer(l, (tally_init)o->init, seed, fans, c.out, w);
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const conv *o = l->options;
    tally_convolve_options c = {.part = TALLY_CONV_FORWARD, .has_bias = o->bias};

    find_shape(l, &c.conv); /* shape has checked it */
    return tally_apply(g, &tally_op_convolve, &c, o->bias ? 3 : 2,
                       (tally_node *[]){tally_rounded(g, x[0]), tally_rounded(g, w[0]),
                                        o->bias ? w[1] : NULL});
}

/* The first layer with weights needs no input gradient. */
static double flops(const tally_layer *l, size_t batch)
{
    tally_conv c;
    double products = l->span.first == 0 ? 2 : 3;

    find_shape(l, &c);
    return 2 * products * (double)batch * (double)l->out *
           (double)tally_conv_fan_in(&c);
}

const tally_layer_ops tally_layer_conv = {
    .about = {.name = "conv",
              .brief = "2-D convolution",
              .paper = "LeCun et al. 1998",
              .options = options,
              .options_size = sizeof(conv)},
    .shape = shape,
    .init = init,
    .define = define,
    .takes_pictures = true,
    .flops = flops,
};
