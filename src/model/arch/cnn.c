/* cnn.c — convolution and pooling stages, then dense layers.
 *
 *     {conv size x size, relu, max_pool 2 x 2}  dense hidden, relu  dense classes
 *
 * LeCun et al., Gradient-Based Learning Applied to Document Recognition, 1998, with
 * ReLU and max pooling instead of tanh and average pooling.  On 28 x 28 images the
 * default has 80,202 weights.  If the images are too small for that, every convolution
 * is padded to keep their size, and pooling ends at a side of 1. */

#include "model/arch/mlp.h"
#include "model/layer/init.h"
#include "model/model.h"
#include "model/net.h"

typedef struct cnn {
    tally_sizes channels, hidden;
    uint64_t size;
    int init;
    double dropout;
} cnn;

static const tally_option options[] = {
    TALLY_OPTION(SIZES, cnn, channels, "16x32", "[1, 2147483647]",
                 "output channels of each convolution; each is followed by "
                 "relu and max_pool"),
    TALLY_OPTION(COUNT, cnn, size, "5", "[1, 65535]", "kernel height and width"),
    TALLY_OPTION(SIZES, cnn, hidden, "128", "[1, 2147483647]",
                 "widths of the hidden dense layers, or none"),
    TALLY_OPTION(CHOICE, cnn, init, "uniform", TALLY_INIT_WORDS,
                 "weight initialization"),
    TALLY_OPTION(REAL, cnn, dropout, "0", "[0, 1)", TALLY_MLP_DROPOUT),
    TALLY_END,
};

static bool fits_unpadded(const cnn *o, size_t side)
{
    for (size_t i = 0; i < o->channels.count; i++) {
        if (side <= o->size) return false;
        side = (side - (size_t)o->size + 1) / 2;
    }
    return true;
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const cnn *o = chosen;
    size_t length;
    const char *init = tally_option_word(TALLY_INIT_WORDS, o->init, &length);
    size_t side = tally_net_image_side(net);
    const size_t pad = side == 0 || fits_unpadded(o, side) ? 0 : (size_t)o->size / 2;

    (void)features;
    for (size_t i = 0; i < o->channels.count; i++) {
        TALLY_TRY(tally_net_addf(net, "conv:out=%llu,size=%llu,pad=%zu,init=%.*s",
                                 (unsigned long long)o->channels.at[i],
                                 (unsigned long long)o->size, pad, (int)length, init));
        TALLY_TRY(tally_net_add(net, "relu"));
        side = tally_net_image_side(net);
        if (side > 1) TALLY_TRY(tally_net_add(net, "max_pool"));
    }
    tally_mlp_between between = {"relu", o->dropout};
    return tally_mlp_build(net, NULL, &o->hidden, between, o->init, classes);
}

const tally_model_ops tally_model_cnn = {
    .about = {.name = "cnn",
              .brief = "convolutional network: convolution and max pooling stages, "
                       "then dense layers", //
              .paper = "LeCun et al. 1998",
              .options = options,
              .options_size = sizeof(cnn),
              .brings = "momentum.rate=0.01 nesterov.rate=0.01\n"
                        "if !channels=none provides convolutions"},
    .build = build,
};
