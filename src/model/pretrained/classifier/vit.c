/* vit.c — the Vision Transformer.
 *
 *     z = W norm(encoder(class token, embedded patches)[0])
 *
 * Dosovitskiy et al., An Image is Worth 16x16 Words, 2020, arXiv:2010.11929, section 3.1. */

#include "model/pretrained/classifier/settings.h"

static const tally_encoder_modules block = {
    .attention =
        "attention.attention.query attention.attention.key attention.attention.value attention.output.dense",
    .attention_norm = "layernorm_before",
    .up = "intermediate.dense",
    .down = "output.dense",
    .feed_forward_norm = "layernorm_after",
    .normalizes_first = true,
};

static void read_backbone(tally_keys *r, tally_backbone *b)
{
    tally_read_encoder(r, b, 0);
    b->channels = tally_read_channels(r, "num_channels");
    b->image_size = tally_key_integer(r, "image_size", 224, 1, 4096);
    b->patch = tally_key_integer(r, "patch_size", 16, 1, b->image_size);
    b->preprocessing = (tally_preprocessing){
        .size = {b->image_size, b->image_size},
        .crop = 1,
        .stretches = true,
        .mean = { 0.5,          0.5,           0.5},
        .deviation = { 0.5,          0.5,           0.5},
        .is_assumed = true
    };
    if (!tally_key_flag(r, "qkv_bias", true))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "qkv_bias", "Tally's ViT has biases");
}

static void build(tally_builder *k)
{
    const tally_backbone *b = &k->b;

    tally_build_in(k, TALLY_BEFORE_BLOCKS, "vit.embeddings.");
    tally_build_normalization(k);
    tally_build(k, "patch_embeddings.projection", "conv:out=%zu,size=%zu,stride=%zu",
                b->width, b->patch, b->patch);
    tally_build(k, "=cls_token =position_embeddings", "class_token");
    tally_build_dropout(k, b->dropout);
    tally_build_encoder(k, "vit.encoder.layer", &block);
    tally_build_in(k, TALLY_AFTER_BLOCKS, "vit.");
    tally_build(k, "layernorm", "layer_norm:epsilon=%.17g", b->epsilon);
    tally_build_in(k, TALLY_IN_HEAD, "%s", "");
    tally_build_dropout(k, b->head_dropout);
    tally_build(k, "classifier", "linear:out=%zu", b->classes);
}

const tally_architecture tally_architecture_vit = {
    .model_type = "vit",
    .class_name = "ViTForImageClassification",
    .blocks = "vit.encoder.layer",
    .task = TALLY_CLASSIFIES_IMAGES,
    .read_backbone = read_backbone,
    .build = build,
};
