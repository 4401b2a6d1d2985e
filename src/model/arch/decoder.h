/* decoder.h — the architecture of a decoder-only language model, such as GPT-2 or Llama.
 *
 * The model `transformer` fills it from its options, and `pretrained` from a config.json.  The
 * settings say how each part computes; lists of parts say which there are. */

#ifndef TALLY_MODEL_ARCH_DECODER_H
#define TALLY_MODEL_ARCH_DECODER_H

#include "tally/model.h"

#include "graph/op/rope.h"

enum { TALLY_DECODER_LAYERS_MOST = 1000 };

/* A factor or a cap of 0 is none. */
typedef struct tally_decoder {
    size_t vocabulary, context; /* tokens; the longest sequence */
    size_t layers, width;
    bool tied;        /* the output layer uses the token embedding */
    bool rms_norm;    /* else layer normalization */
    bool unit_offset; /* RMSNorm scales by 1 + gain */
    bool parallel;    /* attention and the feed-forward network read the same input */
    double epsilon;
    double embedding_scale, residual_scale, logit_scale, logit_cap;
    bool has_padding; /* the embedding of the token `padding` is not trained */
    size_t padding;

    size_t heads, kv_heads, head_width;
    bool separate;    /* projections for queries, keys and values; else one for all */
    bool interleaved; /* the rows of that one are ordered by head */
    bool qkv_bias, out_bias;
    bool qk_norm;          /* RMSNorm on each head of queries and keys */
    bool qk_norm_over_all; /* on all their heads together */
    bool rotary;           /* else learned position embeddings */
    tally_rope rope;
    tally_rope window_rope; /* of windowed layers; theta 0: the same */
    size_t rotated;         /* values of a head; 0: all */
    bool unrotated[TALLY_DECODER_LAYERS_MOST]; /* layers without a position encoding */
    /* window: positions that a token sees in a windowed layer, itself included. */
    size_t window;
    bool windowed[TALLY_DECODER_LAYERS_MOST];
    bool unscaled;          /* scores are not divided by sqrt(head_width) */
    bool scaled_by_layer;   /* the scores of layer i are also divided by i + 1 */
    double attention_scale; /* replaces 1 / sqrt(head_width) */
    double attention_cap;

    size_t hidden; /* the width of the feed-forward network */
    bool swiglu, ffn_bias;
    bool gelu_gate, fused_gate; /* of swiglu: see that layer */
    const char *activation;     /* without swiglu: a layer's spec; NULL: exact GELU */

    double deviation;      /* of random initial weights */
    double dropout;        /* after the embedding and on each residual branch */
    double config_dropout; /* that of its config.json, from which the plan derives it */
} tally_decoder;

/* Returns TALLY_MISMATCH, naming the model, unless the data of the network is text. */
tally_status tally_decoder_check_data(const char *model, const tally_net *net,
                                      size_t features);

/* ---- parts ---- */

/* A network while its parts are added. */
typedef struct tally_stack {
    const tally_decoder *d;
    tally_net *net;
    bool in_block;
    size_t block;
    /* The layers whose output is the residual stream: before this block, and so far. */
    char block_input[TALLY_NAME_MOST], stream[TALLY_NAME_MOST];
} tally_stack;

/* A weight or a gain, with its bias, by its names in transformers and in GGUF. */
typedef struct tally_module {
    const char *published, *gguf;
} tally_module;

enum { TALLY_PART_MAX_MODULES = 6 };

typedef struct tally_decoder_part {
    tally_status (*add)(tally_stack *s); /* adds layers; NULL ends a list of parts */
    tally_module modules[TALLY_PART_MAX_MODULES]; /* in the order of their tensors */
} tally_decoder_part;

typedef struct tally_decoder_parts {
    const tally_decoder_part *input, *block, *output;
} tally_decoder_parts;

/* Their modules: the tokens' table, and the positions' unless attention is rotary. */
tally_status tally_add_embedding(tally_stack *s);
tally_status tally_add_norm(tally_stack *s);

/* q, k and v, or one for all; with qk_norm those of q and k; the output projection. */
tally_status tally_add_attention(tally_stack *s);

/* With swiglu the gate, unless it is fused; up; down. */
tally_status tally_add_feed_forward(tally_stack *s);

/* Adds the output of the parts since the last of these to the residual stream. */
tally_status tally_add_residual(tally_stack *s);

/* In a parallel block, makes the next part read the block's input. */
tally_status tally_add_fork(tally_stack *s);

/* The logits.  It has no tensor if it is tied. */
tally_status tally_add_head(tally_stack *s);

/* Called after each part, whose tensors are those of the layout from `first` on. */
typedef struct tally_part_listener {
    tally_status (*added)(void *context, const tally_stack *s,
                          const tally_decoder_part *part, size_t first);
    void *context;
} tally_part_listener;

/* Adds the layers.  A context, kv_heads, head_width or hidden of 0 is the layer's default. */
tally_status tally_decoder_build(const tally_decoder *d,
                                 const tally_decoder_parts *parts, tally_net *net,
                                 tally_part_listener listener);

#endif
