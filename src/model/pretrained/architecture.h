/* architecture.h — the table of an architecture of published models.
 *
 * An architecture is one file and one line of list.def.  Its parts name their modules, so
 * the tensors to import and export, the targets of an adapter and the hash of a model all
 * follow from the network that the parts build.  See docs/extending.md. */

#ifndef TALLY_MODEL_PRETRAINED_ARCHITECTURE_H
#define TALLY_MODEL_PRETRAINED_ARCHITECTURE_H

#include "model/arch/decoder.h"
#include "model/pretrained/classifier/builder.h"
#include "model/pretrained/keys.h"

typedef struct tally_gguf_key {
    const char *name; /* after that of the architecture, such as ".logit_scale" */

    enum { TALLY_GGUF_COUNT, TALLY_GGUF_REAL, TALLY_GGUF_FLAG } type;

    double value;
} tally_gguf_key;

enum { TALLY_GGUF_MAX_KEYS = 8 };

/* A model in the terms of llama.cpp. */
typedef struct tally_gguf_model {
    const char *architecture;
    const char *missing; /* what the model has and llama.cpp's lacks; NULL: nothing */
    bool rotates_neighbors; /* where transformers rotates value i with value i + half */
    bool applies_window;
    bool reads_rope_factors, reads_longrope; /* tensors that divide the frequencies */
    bool needs_head;                         /* it cannot tie the output layer */
    double attention_scale; /* that it applies whatever the model's; 0: the model's */
    tally_gguf_key keys[TALLY_GGUF_MAX_KEYS]; /* besides the sizes and RoPE's */
} tally_gguf_model;

typedef enum tally_model_task {
    TALLY_PREDICTS_TOKENS,
    TALLY_CLASSIFIES_TEXTS,
    TALLY_CLASSIFIES_IMAGES
} tally_model_task;

typedef struct tally_architecture {
    const char *model_type, *class_name;
    const char *blocks; /* the list of blocks; it starts with the base model's prefix */
    tally_model_task task;

    /* The fields of a language model. */
    tally_decoder_parts parts; /* the modules of a block are named within it */
    bool transposed;           /* the matrices of blocks are published as in × out */
    bool has_fixed_hash;       /* see hash.c */

    /* d starts zeroed, and absent keys get the defaults of transformers.  Errors go to r. */
    void (*read_config)(tally_keys *r, tally_decoder *d);
    /* Optional: the keys of a model that was trained from scratch, or NULL if the
     * architecture cannot express it. */
    json_t *(*write_config)(const tally_decoder *d);
    /* Optional. */
    tally_gguf_model (*gguf)(const tally_decoder *d);

    /* The fields of a classifier.  Without a class_name, read_backbone also sets b->classes. */
    void (*read_backbone)(tally_keys *r, tally_backbone *b);
    void (*build)(tally_builder *k);
    double rate_factor; /* of the default learning rate for all weights; 0 is 1 */
} tally_architecture;

#define ARCHITECTURE(name) extern const tally_architecture tally_architecture_##name;
#include "model/pretrained/list.def"
#undef ARCHITECTURE

/* All architectures in the order of list.def, followed by NULL. */
extern const tally_architecture *const tally_architectures[];

/* The last part, which computes the logits. */
static inline const tally_decoder_part *tally_architecture_head(
    const tally_architecture *a)
{
    const tally_decoder_part *part = a->parts.output;

    while (part[1].add)
        part++;
    return part;
}

#endif
