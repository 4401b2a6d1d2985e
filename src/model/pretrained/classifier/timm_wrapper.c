/* timm_wrapper.c — timm's ResNets, under the model type that transformers gives to timm's folders.
 *
 * Wightman, Touvron and Jegou, ResNet strikes back, 2021, arXiv:2110.00476. */

#include "model/pretrained/classifier/resnet.h"
#include "model/pretrained/classifier/settings.h"

#include <string.h>

static const tally_resnet_modules of_timm = {
    .stem = {"conv1",          "bn1"           },
    .layers = {{"conv1", "bn1"}, {"conv2", "bn2"}, {"conv3", "bn3"}},
    .shortcut = {"downsample.0",                "downsample.1"                  },
    .stage = "layer",
    .block = ".",
    .first_stage = 1,
    .classifier = "fc",
};

static const struct variant {
    const char *name;
    size_t reduction, depths[4];
} variants[] = {
    {"resnet18",         0, {2, 2, 2, 2} },
    {"resnet34",         0, {3, 4, 6, 3} },
    {"resnet26",         4, {2, 2, 2, 2} },
    {"resnet50",         4, {3, 4, 6, 3} },
    {"resnet101",        4, {3, 4, 23, 3}},
    {"resnet152",        4, {3, 8, 36, 3}},
    {"wide_resnet50_2",  2, {3, 4, 6, 3} },
    {"wide_resnet101_2", 2, {3, 4, 23, 3}},
    {NULL,               0, {0}          },
};

static void read_timm(tally_keys *r, tally_backbone *b)
{
    tally_keys inner = {r->path, tally_key_value(r, "pretrained_cfg")};
    const struct variant *v = variants;

    while (v->name && strcmp(v->name, tally_key_word(r, "architecture", "")) != 0)
        v++;
    if (!v->name)
        tally_key_refuse(
            r, TALLY_UNSUPPORTED, "architecture",
            "of timm's models Tally supports resnet18, 26, 34, 50, 101 and 152, wide_resnet50_2 and wide_resnet101_2");
    if (tally_key_is_set(r, "model_args"))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "model_args",
                         "Tally supports the architectures as they are");
    if (strcmp(tally_key_word(r, "global_pool", "avg"), "avg") != 0)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "global_pool", "Tally supports avg");
    *b = (tally_backbone){.channels = 3,
                          .stem = 64,
                          .stages = 4,
                          .reduction = v->reduction,
                          .preprocessing = tally_imagenet_preprocessing};
    for (size_t s = 0; s < b->stages; s++) {
        b->depths[s] = v->depths[s];
        b->widths[s] = (size_t)(v->reduction ? 256 : 64) << s;
    }
    b->classes = tally_key_integer(r, "num_classes", 1000, 0, TALLY_MAX_CLASSES);
    if (inner.object) tally_read_timm_preprocessing(&inner, &b->preprocessing);
    if (!r->status) r->status = inner.status;
}

static void build_timm(tally_builder *k)
{
    tally_build_resnet(k, &of_timm);
}

const tally_architecture tally_architecture_timm_wrapper = {
    .model_type = "timm_wrapper",
    .blocks = "timm_model.layer",
    .task = TALLY_CLASSIFIES_IMAGES,
    .rate_factor = 20,
    .read_backbone = read_timm,
    .build = build_timm,
};
