/* resnet.h — the network of a ResNet, whatever its modules are called. */

#ifndef TALLY_MODEL_PRETRAINED_CLASSIFIER_RESNET_H
#define TALLY_MODEL_PRETRAINED_CLASSIFIER_RESNET_H

#include "model/pretrained/classifier/builder.h"

/* The modules of a convolution and of its batch normalization. */
typedef struct tally_resnet_unit {
    const char *convolution, *normalization;
} tally_resnet_unit;

typedef struct tally_resnet_modules {
    tally_resnet_unit stem, layers[3], shortcut;
    const char *stage, *block; /* before their numbers */
    size_t first_stage;
    const char *classifier;
} tally_resnet_modules;

/* The preprocessing for a folder that prescribes none. */
extern const tally_preprocessing tally_imagenet_preprocessing;

void tally_build_resnet(tally_builder *k, const tally_resnet_modules *n);

#endif
