/* builder.h — adds the layers of a published classifier, and names their modules. */

#ifndef TALLY_MODEL_PRETRAINED_CLASSIFIER_BUILDER_H
#define TALLY_MODEL_PRETRAINED_CLASSIFIER_BUILDER_H

#include "tally/model.h"

#include "model/pretrained/classifier/backbone.h"

typedef enum tally_tensor_place {
    TALLY_BEFORE_BLOCKS,
    TALLY_IN_BLOCK,
    TALLY_AFTER_BLOCKS,
    TALLY_IN_HEAD
} tally_tensor_place;

typedef struct tally_builder tally_builder;

/* After an error no more layers are added, so an architecture checks nothing. */
struct tally_builder {
    tally_backbone b;
    tally_net *net;
    bool syncs; /* batch normalization over all ranks */
    /* Optional: called after each layer, with the modules that tally_build got. */
    tally_status (*added)(const tally_builder *k, const char *modules);
    void *context;

    tally_tensor_place place;
    char scope[TALLY_NAME_MOST]; /* the prefix of the modules' names */
    size_t head;                 /* the first layer of the head */
    tally_status status;
};

typedef struct tally_layer_name {
    char text[TALLY_NAME_MOST];
} tally_layer_name;

/* The layers that follow are in that place, and their modules' names start with that text. */
void tally_build_in(tally_builder *k, tally_tensor_place place, const char *format, ...)
    TALLY_PRINTF(3, 4);

/* Adds a layer by its spec, and returns its name.  modules: those of its weights and gains in
 * their order, separated by spaces; a bias belongs to the module before it.  A name after = is a
 * parameter itself, which is published with three axes. */
tally_layer_name tally_build(tally_builder *k, const char *modules, const char *format,
                             ...) TALLY_PRINTF(3, 4);

tally_layer_name tally_build_last(const tally_builder *k);
void tally_build_dropout(tally_builder *k, double rate); /* nothing for 0 */
void tally_build_normalization(tally_builder *k);        /* of the pixels */

/* ---- encoder.c: transformers ---- */

/* The modules of a block. */
typedef struct tally_encoder_modules {
    const char *attention; /* query, key, value and output */
    const char *attention_norm, *up, *down, *feed_forward_norm;
    bool normalizes_first;        /* otherwise after each residual sum */
    bool omits_attention_dropout; /* after the output projection */
} tally_encoder_modules;

extern const tally_encoder_modules tally_bert_block;

/* modules: tokens, positions, and segments if it has any. */
void tally_build_embeddings(tally_builder *k, const char *scope, const char *modules);

/* All blocks, in a list of that name.  Their result is the vector of the first token. */
void tally_build_encoder(tally_builder *k, const char *blocks,
                         const tally_encoder_modules *m);

#endif
