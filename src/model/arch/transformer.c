/* transformer.c — a decoder-only language model with random initial weights.
 *
 * The defaults are GPT-2's architecture; norm=rms,ffn=swiglu,positions=rotary,bias=false is
 * Llama's.  The equations and their sources are in decoder.c. */

#include "model/arch/decoder.h"
#include "model/model.h"

typedef struct transformer {
    uint64_t layers, heads, width, block;
    uint64_t kv_heads, head_width, hidden, window, rope_context;
    int positions, form, norm, ffn, rope_scaling;
    bool tied, bias, qk_norm;
    double deviation, dropout, epsilon;
    double rope_theta, rope_factor, rope_low, rope_high;
} transformer;

enum { LAYER_NORM, RMS_NORM };

enum { GELU, SWIGLU };

enum { LEARNED, ROTARY };

enum { ERF, TANH };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, transformer, layers, "4", "[1, 1000]",
                 "number of transformer blocks (attention and a feed-forward "
                 "network)"),
    TALLY_OPTION(COUNT, transformer, heads, "4", "[1, 65536]",
                 "number of attention heads; must divide the width"),
    TALLY_OPTION(COUNT, transformer, width, "128", "[1, 536870911]", "model dimension"),
    TALLY_OPTION(COUNT, transformer, block, "0", "[0, 2147483647]",
                 "context length in tokens; 0: 64 for a text, 1024 for JSON Lines"),
    TALLY_OPTION(CHOICE, transformer, positions, "learned", "learned|rotary",
                 "position encoding: learned embeddings, or rotary "
                 "embeddings (RoPE)"),
    TALLY_OPTION(FLAG, transformer, tied, "true", NULL,
                 "tie the output layer's weights to the token embedding"),
    TALLY_OPTION(REAL, transformer, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial weights"),
    TALLY_OPTION(REAL, transformer, dropout, "0", "[0, 1)",
                 "dropout probability after the embedding and on each "
                 "residual branch"),
    TALLY_OPTION(CHOICE, transformer, form, "erf", "erf|tanh",
                 "gelu: exact (erf), or the tanh approximation that GPT-2 uses"),
    TALLY_OPTION(CHOICE, transformer, norm, "layer", "layer|rms",
                 "normalization: LayerNorm or RMSNorm"),
    TALLY_OPTION(REAL, transformer, epsilon, "1e-5", "(0, inf)",
                 "epsilon of the normalization"),
    TALLY_OPTION(CHOICE, transformer, ffn, "gelu", "gelu|swiglu",
                 "feed-forward network"),
    TALLY_OPTION(
        COUNT, transformer, hidden, "0", "[0, 2147483647]",
        "width of the feed-forward network; 0: 4 times the model dimension, or "
        "8/3 times with swiglu"),
    TALLY_OPTION(FLAG, transformer, bias, "true", NULL,
                 "biases in attention and in the feed-forward network"),
    TALLY_OPTION(COUNT, transformer, kv_heads, "0", "[0, 65536]",
                 "key and value heads of grouped-query attention; 0: as many as heads"),
    TALLY_OPTION(COUNT, transformer, head_width, "0", "[0, 16777216]",
                 "dimension of a head; 0: the width divided by heads"),
    TALLY_OPTION(FLAG, transformer, qk_norm, "false", NULL,
                 "RMSNorm on each head of queries and keys"),
    TALLY_OPTION(COUNT, transformer, window, "0", "[0, 2147483647]",
                 "sliding window: tokens that a token sees, itself included; 0: all"),
    TALLY_ROPE_OPTIONS(transformer, TALLY_ROPE_BASIC_SCALINGS),
    TALLY_END,
};

/* clang-format off */
static const tally_decoder_part input[] = {{tally_add_embedding}, {NULL}};
static const tally_decoder_part block[] = {
    {tally_add_norm}, {tally_add_attention}, {tally_add_residual},
    {tally_add_norm}, {tally_add_feed_forward}, {tally_add_residual},
    {NULL}};
static const tally_decoder_part output[] = {{tally_add_norm}, {tally_add_head}, {NULL}};

/* clang-format on */

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const transformer *o = chosen;
    tally_decoder d = {.vocabulary = classes,
                       .layers = (size_t)o->layers,
                       .width = (size_t)o->width,
                       .tied = o->tied,
                       .rms_norm = o->norm == RMS_NORM,
                       .epsilon = o->epsilon,
                       .heads = (size_t)o->heads,
                       .kv_heads = (size_t)o->kv_heads,
                       .head_width = (size_t)o->head_width,
                       .separate = o->ffn == SWIGLU || o->qk_norm,
                       .qkv_bias = o->bias,
                       .out_bias = o->bias,
                       .qk_norm = o->qk_norm,
                       .rotary = o->positions == ROTARY,
                       .rope = TALLY_ROPE_OF(o),
                       .window = (size_t)o->window,
                       .hidden = (size_t)o->hidden,
                       .swiglu = o->ffn == SWIGLU,
                       .ffn_bias = o->bias,
                       .activation = o->form == TANH ? "gelu:form=tanh" : NULL,
                       .deviation = o->deviation,
                       .dropout = o->dropout};

    for (size_t i = 0; i < d.layers; i++)
        d.windowed[i] = d.window > 0;
    TALLY_TRY(tally_decoder_check_data("transformer", net, features));
    return tally_decoder_build(&d, &(tally_decoder_parts){input, block, output}, net,
                               (tally_part_listener){0});
}

static size_t length(const void *chosen)
{
    return (size_t)((const transformer *)chosen)->block;
}

const tally_model_ops tally_model_transformer = {
    .about = {.name = "transformer",
              .brief = "decoder-only transformer language model (GPT, Llama)",
              .paper = "arXiv:1706.03762",
              .options = options,
              .options_size = sizeof(transformer),
              .brings = "rule=adamw\n"
                        "if ffn=gelu uses form\n"
                        "if positions=rotary uses rope_theta rope_scaling rope_factor\n"
                        "if rope_scaling=llama3 uses rope_context rope_low rope_high"},
    .build = build,
    .length = length,
};
