/* classifier.h — what the models text_classifier and image_classifier share, and what a run
 * asks about them. */

#ifndef TALLY_MODEL_PRETRAINED_CLASSIFIER_CLASSIFIER_H
#define TALLY_MODEL_PRETRAINED_CLASSIFIER_CLASSIFIER_H

#include "model/pretrained/config.h"

typedef struct tally_classifier {
    char *dir;
    int init, head, backbone;
    double dropout;
    bool sync;
} tally_classifier;

enum { TALLY_HEAD_AUTO, TALLY_HEAD_NEW, TALLY_HEAD_KEEP };

#define TALLY_CLASSIFIER_OPTIONS                                                        \
    TALLY_OPTION(TEXT, tally_classifier, dir, NULL, NULL,                               \
                 "Hugging Face folder with config.json and model.safetensors"),         \
        TALLY_OPTION(                                                                   \
            CHOICE, tally_classifier, init, "weights", "weights|random",                \
            "start from the folder's weights, or train its architecture from scratch"), \
        TALLY_OPTION(                                                                   \
            CHOICE, tally_classifier, head, "auto", "auto|new|keep",                    \
            "the output layer; auto: the model's own if it has the data's classes"),    \
        TALLY_OPTION(CHOICE, tally_classifier, backbone, "trained", "trained|frozen",   \
                     "frozen: only the head is trained; also --freeze backbone"),       \
        TALLY_OPTION(                                                                   \
            REAL, tally_classifier, dropout, NULL, "[0, 1)",                            \
            "dropout probability in the blocks and the head; default: those of config.json")

/* Embeddings of absent tokens have a gradient of 0, on which a vote without error feedback must abstain. */
#define TALLY_CLASSIFIER_DECLARATION(sign_rate)                                                                         \
    "provides pretrained pretrained_classifier\n"                                                                       \
    "if init=weights provides pretrained_weights\n"                                                                     \
    "rule=adamw schedule=cosine warmup=500 clip=norm:max=1 epochs=3 vote.zero=skip vote.tie=zero\n"                     \
    "if backbone=frozen implies rate=0.002 sgd.rate=0.05 momentum.rate=0.005 nesterov.rate=0.005 signum.rate=0.0003\n"  \
    "if init=weights implies rate=5e-5 sgd.rate=0.005 momentum.rate=0.0005 nesterov.rate=0.0005 signum.rate=" sign_rate \
    "\n"                                                                                                                \
    "if backbone=frozen rejects adapter: an adapter changes the backbone\n"

/* The callbacks in the tables of image_classifier and text_classifier. */
tally_status tally_classifier_build(const tally_classifier *o, tally_model_task task,
                                    tally_net *net, size_t classes);
tally_status tally_classifier_hold(void *options);

/* Whether a spec names such a model, and its config can be read.  Then *c <- that, and *o <- its
 * options without dir.  Leaves no error. */
bool tally_classifier_of(const char *spec, tally_pretrained_config *c,
                         tally_classifier *o);

/* ---- schema.c ---- */

/* *schema <- that of the data which the model in dir classifies with its own head; the caller
 * releases it.  Returns TALLY_OPTION if it has no head, or fails as its config does. */
tally_status tally_classifier_schema(json_t **schema, const char *dir);

/* text <- the options of an image source that give the preprocessing of b: "size=224x224,...". */
void tally_classifier_image_options(const tally_backbone *b, char *text,
                                    size_t capacity);

#endif
