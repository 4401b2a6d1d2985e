/* lenet.c — LeNet-5: two convolutions, three dense layers.
 *
 *     conv 6 of 5 x 5, pad 2, relu, max_pool   conv 16 of 5 x 5, relu, max_pool
 *     dense 120, relu   dense 84, relu   dense classes
 *
 * LeCun et al., Gradient-Based Learning Applied to Document Recognition, 1998, section
 * II.B, in its modern form: ReLU and max pooling, a full connection between the 6 and
 * the 16 channels, and a dense output layer.  On 28 x 28 images it has 61,706
 * weights.  On images below 12 x 12 the second convolution is padded too. */

#include "model/arch/mlp.h"
#include "model/layer/init.h"
#include "model/model.h"
#include "model/net.h"

typedef struct lenet {
    int init;
} lenet;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, lenet, init, "uniform", TALLY_INIT_WORDS,
                 "weight initialization"),
    TALLY_END,
};

static tally_status add_stage(const lenet *o, tally_net *net, int out, int pad)
{
    size_t length;
    const char *init = tally_option_word(TALLY_INIT_WORDS, o->init, &length);

    TALLY_TRY(tally_net_addf(net, "conv:out=%d,size=5,pad=%d,init=%.*s", out, pad,
                             (int)length, init));
    TALLY_TRY(tally_net_add(net, "relu"));
    return tally_net_add(net, "max_pool");
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const lenet *o = chosen;
    const tally_sizes hidden = {
        2, {120, 84}
    };

    (void)features;
    TALLY_TRY(add_stage(o, net, 6, 2));
    TALLY_TRY(add_stage(o, net, 16, tally_net_image_side(net) < 6 ? 2 : 0));
    return tally_mlp_build(net, NULL, &hidden, (tally_mlp_between){"relu", 0}, o->init,
                           classes);
}

const tally_model_ops tally_model_lenet = {
    .about = {.name = "lenet",
              .brief = "LeNet-5: two convolutions, three dense layers",
              .paper = "LeCun et al. 1998",
              .options = options,
              .options_size = sizeof(lenet),
              .brings = "momentum.rate=0.01 nesterov.rate=0.01\nprovides convolutions"},
    .build = build,
};
