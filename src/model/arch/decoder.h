/* decoder.h — the architecture of a decoder-only language model, such as GPT-2 or Llama.
 *
 * The model `transformer` fills it from its options, and `pretrained` from a config.json. */

#ifndef TALLY_MODEL_ARCH_DECODER_H
#define TALLY_MODEL_ARCH_DECODER_H

#include "tally/model.h"

#include "graph/op/rope.h"

enum { TALLY_DECODER_LAYERS_MOST = 1000 };

typedef struct tally_decoder {
    size_t vocabulary, context; /* tokens; the longest sequence */
    size_t layers, width;
    bool tied;     /* the output layer uses the token embedding */
    bool rms_norm; /* else layer normalization */
    double epsilon;

    size_t heads, kv_heads, head_width;
    bool separate; /* projections for queries, keys and values; else one for all */
    bool qkv_bias, out_bias;
    bool qk_norm; /* RMSNorm on each head of queries and keys */
    bool rotary;  /* else learned position embeddings */
    tally_rope rope;
    size_t
        window; /* positions that a token sees in a windowed layer, itself included */
    bool windowed[TALLY_DECODER_LAYERS_MOST];
    bool unscaled;        /* scores are not divided by sqrt(head_width) */
    bool scaled_by_layer; /* the scores of layer i are also divided by i + 1 */

    size_t hidden; /* the width of the feed-forward network */
    bool swiglu, ffn_bias;
    const char *activation; /* without swiglu: a layer's spec; NULL: exact GELU */

    double deviation; /* of random initial weights */
    double dropout;   /* after the embedding and on each residual branch */
} tally_decoder;

/* Returns TALLY_MISMATCH, naming the model, unless the data of the network is text. */
tally_status tally_decoder_check_data(const char *model, const tally_net *net,
                                      size_t features);

/* Adds the layers.  A context, kv_heads, head_width or hidden of 0 is the layer's default. */
tally_status tally_decoder_build(const tally_decoder *d, tally_net *net);

#endif
