/* resnet.c — a residual network with blocks of two convolutions.
 *
 *     conv 16, {n blocks of 16, n of 32, n of 64 channels}, global average pool, dense
 *     block: y = relu(bn(conv(relu(bn(conv x)))) + x)           depth = 6 n + 2
 *
 * He et al., Deep Residual Learning for Image Recognition, 2015, arXiv:1512.03385,
 * section 4.2, except that a downsampling block has a 1 x 1 convolution with batch norm
 * on its shortcut (their option B) instead of zero padding.  The other convolutions are
 * 3 x 3; none has a bias.  With stochastic depth, block l of L survives with
 * probability 1 - l/L (1 - survival): Huang et al., Deep Networks with Stochastic
 * Depth, 2016, arXiv:1603.09382, equation 4. */

#include "model/branch.h"
#include "model/model.h"

typedef struct resnet {
    uint64_t depth;
    bool sync;
    double survival;
} resnet;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, resnet, depth, "8", "[8, 6002]",
                 "number of layers with weights: 6 n + 2, such as 8 or 20"),
    TALLY_OPTION(FLAG, resnet, sync, "true", NULL,
                 "synchronize batch_norm statistics across all ranks"),
    TALLY_OPTION(REAL, resnet, survival, "1", "(0, 1]",
                 "stochastic depth: survival probability of the last block, "
                 "rising linearly towards 1 for earlier blocks; 1 disables "
                 "it"),
    TALLY_END,
};

/* A convolution and its batch norm. */
static tally_status add_conv(const resnet *o, tally_net *net, size_t out, size_t size,
                             size_t stride)
{
    TALLY_TRY(tally_net_addf(net, "conv:out=%zu,size=%zu,stride=%zu,pad=%zu,bias=false",
                             out, size, stride, size / 2));
    return tally_net_add(net, o->sync ? "batch_norm" : "batch_norm:sync=false");
}

/* number: of the block, from 1. */
static tally_status add_stochastic_depth(const resnet *o, tally_net *net, size_t number)
{
    const uint64_t blocks = o->depth / 6 * 3;
    double part = (double)number / (double)blocks;

    if (o->survival >= 1) return TALLY_OK;
    return tally_net_addf(net, "stochastic_depth:rate=%.17g", part * (1 - o->survival));
}

/* A block with stride 2 halves the resolution and doubles the channels. */
static tally_status add_block(const resnet *o, tally_net *net, size_t out,
                              size_t stride, size_t number)
{
    tally_branch around;

    TALLY_TRY(tally_branch_open(&around, net));
    TALLY_TRY(add_conv(o, net, out, 3, stride));
    TALLY_TRY(tally_net_add(net, "relu"));
    TALLY_TRY(add_conv(o, net, out, 3, 1));
    TALLY_TRY(add_stochastic_depth(o, net, number));
    if (stride > 1) {
        TALLY_TRY(tally_branch_shortcut(&around, net));
        TALLY_TRY(add_conv(o, net, out, 1, stride));
    }
    TALLY_TRY(tally_branch_close(&around, net));
    return tally_net_add(net, "relu");
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const resnet *o = chosen;
    size_t number = 0;

    (void)features;
    if (o->depth % 6 != 2)
        return TALLY_FAIL(
            OPTION, "model resnet: depth=%llu is not 6 n + 2, such as 8, 14 or 20",
            (unsigned long long)o->depth);
    TALLY_TRY(add_conv(o, net, 16, 3, 1));
    TALLY_TRY(tally_net_add(net, "relu"));
    for (size_t channels = 16; channels <= 64; channels *= 2)
        for (size_t i = 0; i < o->depth / 6; i++)
            TALLY_TRY(
                add_block(o, net, channels, i == 0 && channels > 16 ? 2 : 1, ++number));
    TALLY_TRY(tally_net_add(net, "avg_pool:size=0"));
    return tally_net_addf(net, "dense:out=%zu", classes);
}

const tally_model_ops tally_model_resnet = {
    .about = {.name = "resnet",
              .brief = "residual network (ResNet) with blocks of two convolutions",
              .paper = "arXiv:1512.03385",
              .options = options,
              .options_size = sizeof(resnet),
              .brings = "provides convolutions"},
    .build = build,
};
