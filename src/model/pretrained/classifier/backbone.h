/* backbone.h — the settings of a published classifier of texts or images. */

#ifndef TALLY_MODEL_PRETRAINED_CLASSIFIER_BACKBONE_H
#define TALLY_MODEL_PRETRAINED_CLASSIFIER_BACKBONE_H

#include <stddef.h>

enum { TALLY_MAX_STAGES = 8, TALLY_MAX_COLORS = 3, TALLY_MAX_CLASSES = 1 << 20 };

/* How an image file becomes the input. */
typedef struct tally_preprocessing {
    size_t size[2];     /* height and width */
    double crop;        /* the central part of the resized image that is kept */
    bool stretches;     /* otherwise resizing keeps the aspect ratio */
    bool is_bicubic;    /* otherwise bilinear */
    bool rounds_offset; /* of the crop to even, as timm does; otherwise down */
    double mean[TALLY_MAX_COLORS],
        deviation[TALLY_MAX_COLORS]; /* of pixels in [0, 1] */
    /* is_assumed: the folder prescribes none, so it is the architecture's usual one. */
    bool is_assumed;
} tally_preprocessing;

typedef struct tally_backbone {
    size_t classes; /* outputs of its own head; 0: it has none that can be used */
    double dropout, head_dropout;
    const char *activation; /* a layer's spec; NULL: exact GELU */
    /* Transformers. */
    size_t layers, width, heads, hidden;
    double epsilon;
    /* Text models. */
    size_t vocabulary, context, first_position, segments;
    /* Image models. */
    size_t channels, patch, image_size;
    tally_preprocessing preprocessing;
    /* Residual networks. */
    size_t stem, stages, depths[TALLY_MAX_STAGES], widths[TALLY_MAX_STAGES];
    size_t reduction; /* of the channels within a bottleneck block; 0: basic blocks */
    bool strides_in_first_stage, strides_in_first_layer;
} tally_backbone;

#endif
