/* localmixer.c — LocalMixer: an MLP-Mixer whose patches and groups can learn separately.
 *
 *     first block    mix channels, relu, mix within groups, relu
 *     later blocks   mix patches, relu, mix channels, relu, mix within groups, + input, relu
 *
 * Ren, Kornblith, Liao and Hinton, Scaling Forward Gradient With Local Losses, 2022,
 * arXiv:2210.03310.  Each block ends in an auxiliary classifier, which no later layer
 * reads: model/forward_gradient.c takes its local loss from it.  On MNIST the default is
 * the paper's S/1/1 with 272K weights, and channels=512,groups=16 its M/1/16.
 *
 * Departures: all blocks have one width, without downsampling.  The auxiliary classifiers
 * normalize all channels after pooling, not each group before it.  Initial weights have the
 * deviation 1 / sqrt(n), and classifiers half of that; the authors have min(2 / sqrt(n), 0.1), and
 * a last classifier of 0.  A block's last layer is perturbed also where its ReLU is off.  The
 * losses of patches and groups are averaged, not summed. */

#include "model/model.h"
#include "model/net.h"

typedef struct localmixer {
    uint64_t blocks, patches, channels, groups;
} localmixer;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, localmixer, blocks, "1", "[1, 256]", "number of blocks"),
    TALLY_OPTION(COUNT, localmixer, patches, "1", "[1, 65535]",
                 "number of patches along each side of the image"),
    TALLY_OPTION(COUNT, localmixer, channels, "256", "[2, 2147483647]",
                 "channels of each patch"),
    TALLY_OPTION(COUNT, localmixer, groups, "1", "[1, 1024]",
                 "number of equally sized groups of channels"),
    TALLY_END,
};

static tally_status add_block(const localmixer *o, tally_net *net, bool is_first,
                              size_t classes)
{
    const size_t input = net->count - 1, groups = (size_t)o->groups;

    if (!is_first) {
        TALLY_TRY(tally_net_add(net, "mixer:mixes=patches"));
        TALLY_TRY(tally_net_add(net, "relu"));
    }
    TALLY_TRY(
        tally_net_addf(net, "mixer:out=%zu,groups=%zu", (size_t)o->channels, groups));
    TALLY_TRY(tally_net_add(net, "relu"));
    TALLY_TRY(tally_net_addf(net, "mixer:mixes=groups,groups=%zu", groups));
    if (!is_first)
        TALLY_TRY(tally_net_addf(net, "residual:from=%s", net->layers[input].name));
    TALLY_TRY(tally_net_add(net, "relu"));
    TALLY_TRY(tally_net_addf(net, "readout:out=%zu", classes));
    return tally_net_addf(net, "branch:from=%s", net->layers[net->count - 2].name);
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const localmixer *o = chosen;
    const size_t side = (size_t)o->patches;

    if (o->channels < 2 * o->groups || features < 2 * side * side)
        return TALLY_FAIL(
            OPTION, "model localmixer normalizes each patch and each group, which "
                    "need at least 2 values; use fewer patches or groups");
    TALLY_TRY(tally_net_addf(net, "patches:side=%zu", side));
    for (uint64_t b = 0; b < o->blocks; b++)
        TALLY_TRY(add_block(o, net, b == 0, classes));
    return tally_net_addf(net, "readout:out=%zu", classes);
}

static const char declaration[] =
    "momentum.rate=0.01 nesterov.rate=0.01\n"
    "rejects estimator.groups: the groups of the local losses are those of the model, "
    "as in --model localmixer:groups=4";

const tally_model_ops tally_model_localmixer = {
    .about = {.name = "localmixer",
              .brief =
                  "LocalMixer: an MLP-Mixer with a classifier after each block, for "
                  "local losses", //
              .paper = "arXiv:2210.03310",
              .options = options,
              .options_size = sizeof(localmixer),
              .brings = declaration},
    .build = build,
};
