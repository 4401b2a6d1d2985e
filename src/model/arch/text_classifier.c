/* text_classifier.c — a published text encoder with a head for the data's classes or target. */

#include "data/text/tokenizer/settings.h"
#include "model/model.h"
#include "model/pretrained/classifier/classifier.h"
#include "model/pretrained/pretrained.h"

static const tally_option options[] = {
    TALLY_CLASSIFIER_OPTIONS,
    TALLY_END,
};

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    (void)features;
    return tally_classifier_build(chosen, TALLY_CLASSIFIES_TEXTS, net, classes);
}

static size_t length(const void *chosen)
{
    const tally_classifier *o = chosen;

    return tally_tokenizer_max_length(o->dir, tally_pretrained_context(o->dir));
}

const tally_model_ops tally_model_text_classifier = {
    .about =
        {.name = "text_classifier",
                .brief =
             "published BERT, MiniLM, DistilBERT or RoBERTa, with a head for the data", //
         .paper = "arXiv:1810.04805",
                .options = options,
                .options_size = sizeof(tally_classifier),
                .brings =
             TALLY_CLASSIFIER_DECLARATION("2.5e-5") "provides tokenizer text_encoder"},
    .build = build,
    .hold = tally_classifier_hold,
    .length = length,
};
