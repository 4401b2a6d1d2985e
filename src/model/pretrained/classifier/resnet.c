/* resnet.c — ResNet for ImageNet, as transformers publishes it.
 *
 *     7 x 7 convolution, max pooling, stages of blocks, average pooling, linear layer
 *     block: y = relu(shortcut(x) + two 3 x 3 convolutions of x, or 1 x 1, 3 x 3 and 1 x 1)
 *
 * He et al., Deep Residual Learning for Image Recognition, 2015, arXiv:1512.03385, table 1. */

#include "model/pretrained/classifier/resnet.h"

#include "model/pretrained/classifier/settings.h"

#include <string.h>

static const tally_resnet_modules of_transformers = {
    .stem = {"resnet.embedder.embedder.convolution",
             "resnet.embedder.embedder.normalization"        },
    .layers = {{"layer.0.convolution", "layer.0.normalization"},
             {"layer.1.convolution", "layer.1.normalization"},
             {"layer.2.convolution", "layer.2.normalization"}},
    .shortcut = {"shortcut.convolution",                                                "shortcut.normalization"                        },
    .stage = "resnet.encoder.stages.",
    .block = ".layers.",
    .classifier = "classifier.1",
};

const tally_preprocessing tally_imagenet_preprocessing = {
    .size = {224,    224  },
    .crop = 0.875,
    .is_bicubic = true,
    .mean = { 0.485, 0.456, 0.406},
    .deviation = { 0.229, 0.224, 0.225},
    .is_assumed = true
};

/* ---- the network ---- */

static tally_layer_name add_unit(tally_builder *k, tally_resnet_unit u, size_t out,
                                 size_t size, size_t stride)
{
    tally_build(k, u.convolution, "conv:out=%zu,size=%zu,stride=%zu,pad=%zu,bias=false",
                out, size, stride, size / 2);
    return tally_build(k, u.normalization, "batch_norm:sync=%s",
                       k->syncs ? "true" : "false");
}

static void add_block(tally_builder *k, const tally_resnet_modules *n, size_t in,
                      size_t out, size_t stride)
{
    const tally_backbone *b = &k->b;
    const size_t count = b->reduction ? 3 : 2,
                 strided = b->reduction && !b->strides_in_first_layer;
    const tally_layer_name input = tally_build_last(k);
    tally_layer_name other = input, main = input;

    for (size_t i = 0; i < count; i++) {
        const bool is_inner = b->reduction && i + 1 < count;

        if (i > 0) tally_build(k, "", "relu");
        main = add_unit(k, n->layers[i], is_inner ? out / b->reduction : out,
                        b->reduction && i != 1 ? 1 : 3, i == strided ? stride : 1);
    }
    if (in != out || stride > 1) {
        tally_build(k, "", "branch:from=%s", input.text);
        add_unit(k, n->shortcut, out, 1, stride);
        other = main;
    }
    tally_build(k, "", "residual:from=%s", other.text);
    tally_build(k, "", "relu");
}

void tally_build_resnet(tally_builder *k, const tally_resnet_modules *n)
{
    const tally_backbone *b = &k->b;

    tally_build_normalization(k);
    add_unit(k, n->stem, b->stem, 7, 2);
    tally_build(k, "", "relu");
    tally_build(k, "", "max_pool:size=3,stride=2,pad=1");
    for (size_t s = 0, in = b->stem; s < b->stages; s++)
        for (size_t i = 0; i < b->depths[s]; i++, in = b->widths[s]) {
            tally_build_in(k, TALLY_IN_BLOCK, "%s%zu%s%zu.", n->stage,
                           n->first_stage + s, n->block, i);
            add_block(k, n, in, b->widths[s],
                      i == 0 && (s > 0 || b->strides_in_first_stage) ? 2 : 1);
        }
    tally_build(k, "", "avg_pool:size=0");
    tally_build(k, "", "flatten");
    tally_build_in(k, TALLY_IN_HEAD, "%s", "");
    tally_build_dropout(k, b->head_dropout);
    tally_build(k, n->classifier, "linear:out=%zu", b->classes);
}

/* ---- the config ---- */

/* Returns how many there are; `to` has four defaults. */
static size_t read_stages(tally_keys *r, const char *key, double max,
                          size_t to[TALLY_MAX_STAGES])
{
    const json_t *list = tally_key_value(r, key);
    const size_t count = json_array_size(list);
    bool is_valid = count >= 1 && count <= TALLY_MAX_STAGES;

    if (!list) return 4;
    for (size_t i = 0; is_valid && i < count; i++) {
        is_valid = tally_json_is_integer_in(json_array_get(list, i), 1, max);
        if (is_valid) to[i] = (size_t)json_number_value(json_array_get(list, i));
    }
    if (!is_valid)
        tally_key_refuse(r, TALLY_FORMAT, key,
                         "expected a size for each of 1 to 8 stages");
    return is_valid ? count : 0;
}

static void read_transformers(tally_keys *r, tally_backbone *b)
{
    const char *type = tally_key_word(r, "layer_type", "bottleneck");

    *b = (tally_backbone){
        .depths = {3,   4,   6,    3   },
        .widths = {256, 512, 1024, 2048},
        .preprocessing = tally_imagenet_preprocessing
    };
    b->channels = tally_read_channels(r, "num_channels");
    b->stem = tally_key_integer(r, "embedding_size", 64, 1, 65536);
    b->stages = read_stages(r, "depths", 100, b->depths);
    if (read_stages(r, "hidden_sizes", 65536, b->widths) != b->stages)
        tally_key_refuse(r, TALLY_FORMAT, "hidden_sizes", "expected as many as depths");
    b->reduction = strcmp(type, "bottleneck") == 0 ? 4 : 0;
    b->strides_in_first_stage = tally_key_flag(r, "downsample_in_first_stage", false);
    b->strides_in_first_layer = tally_key_flag(r, "downsample_in_bottleneck", false);
    if (!b->reduction && strcmp(type, "basic") != 0)
        tally_key_refuse(r, TALLY_FORMAT, "layer_type", "expected basic or bottleneck");
    if (strcmp(tally_key_word(r, "hidden_act", "relu"), "relu") != 0)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "hidden_act", "Tally's ResNet has relu");
}

static void build_transformers(tally_builder *k)
{
    tally_build_resnet(k, &of_transformers);
}

const tally_architecture tally_architecture_resnet = {
    .model_type = "resnet",
    .class_name = "ResNetForImageClassification",
    .blocks = "resnet.encoder.stages",
    .task = TALLY_CLASSIFIES_IMAGES,
    .rate_factor = 10,
    .read_backbone = read_transformers,
    .build = build_transformers,
};
