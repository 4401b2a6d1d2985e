/* image_classifier.c — a published image model with a head for the data's classes or target. */

#include "model/model.h"
#include "model/pretrained/classifier/classifier.h"

static const tally_option options[] = {
    TALLY_CLASSIFIER_OPTIONS,
    TALLY_OPTION(FLAG, tally_classifier, sync, "true", NULL,
                 "synchronize batch_norm statistics across all ranks"),
    TALLY_END,
};

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    (void)features;
    return tally_classifier_build(chosen, TALLY_CLASSIFIES_IMAGES, net, classes);
}

const tally_model_ops tally_model_image_classifier = {
    .about = {.name = "image_classifier",
              .brief =
                  "published ResNet or Vision Transformer, with a head for the data", //
              .paper = "arXiv:1512.03385",
              .options = options,
              .options_size = sizeof(tally_classifier),
              .brings = TALLY_CLASSIFIER_DECLARATION("5e-5") "provides convolutions"},
    .build = build,
    .hold = tally_classifier_hold,
};
