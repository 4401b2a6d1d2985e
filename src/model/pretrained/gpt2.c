/* gpt2.c — GPT-2.
 *
 *     x <- x + attention(layer_norm x),   x <- x + linear(gelu(linear(layer_norm x)))
 *
 * with learned position embeddings.  Radford et al., Language Models are Unsupervised
 * Multitask Learners, 2019, section 2.3. */

#include "model/pretrained/settings.h"

#include <string.h>

/* clang-format off */
static const tally_decoder_part input[] = {
    {tally_add_embedding, {{"transformer.wte", "token_embd"},
                           {"transformer.wpe", "position_embd"}}},
    {NULL}};

static const tally_decoder_part block[] = {
    {tally_add_norm, {{"ln_1", "attn_norm"}}},
    {tally_add_attention, {{"attn.c_attn", "attn_qkv"}, {"attn.c_proj", "attn_output"}}},
    {tally_add_residual},
    {tally_add_norm, {{"ln_2", "ffn_norm"}}},
    {tally_add_feed_forward, {{"mlp.c_fc", "ffn_up"}, {"mlp.c_proj", "ffn_down"}}},
    {tally_add_residual},
    {NULL}};

static const tally_decoder_part output[] = {
    {tally_add_norm, {{"transformer.ln_f", "output_norm"}}},
    {tally_add_head, {{"lm_head", "output"}}},
    {NULL}};

/* clang-format on */

/* transformers also accepts the names that Llama uses. */
static const char *key_of(const tally_keys *r, const char *own, const char *alias)
{
    return tally_key_value(r, alias) ? alias : own;
}

static void read_config(tally_keys *r, tally_decoder *d)
{
    const char *heads = key_of(r, "n_head", "num_attention_heads");

    d->config_dropout = tally_key_rate(r, "resid_pdrop", 0.1);
    d->qkv_bias = d->out_bias = d->ffn_bias = true;
    d->vocabulary = tally_key_size(r, "vocab_size", 50257);
    d->context =
        tally_key_size(r, key_of(r, "n_positions", "max_position_embeddings"), 1024);
    d->layers = tally_key_integer(r, key_of(r, "n_layer", "num_hidden_layers"), 12, 1,
                                  TALLY_DECODER_LAYERS_MOST);
    d->width = tally_key_size(r, key_of(r, "n_embd", "hidden_size"), 768);
    d->hidden = tally_key_size(r, "n_inner", 4 * d->width);
    d->tied = tally_key_flag(r, "tie_word_embeddings", true);
    d->epsilon = tally_key_positive(r, "layer_norm_epsilon", 1e-5);
    d->heads = d->kv_heads = tally_key_integer(r, heads, 12, 1, TALLY_MAX_HEADS);
    d->head_width = d->width / d->heads;
    if (d->width % d->heads != 0)
        tally_key_refuse(r, TALLY_FORMAT, heads, "it must divide n_embd");
    d->unscaled = !tally_key_flag(r, "scale_attn_weights", true);
    d->scaled_by_layer = tally_key_flag(r, "scale_attn_by_inverse_layer_idx", false);
    d->activation = tally_read_activation(r, "activation_function", "gelu_new");
}

static json_t *write_config(const tally_decoder *d)
{
    if (d->separate || d->rms_norm || d->rotary || d->swiglu || d->qk_norm ||
        !d->qkv_bias || !d->out_bias || !d->ffn_bias || tally_has_windows(d) ||
        d->kv_heads != d->heads || d->heads * d->head_width != d->width)
        return NULL;
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:f, s:s, s:f, s:f, s:f}", "n_embd",
                     (json_int_t)d->width, "n_layer", (json_int_t)d->layers, "n_head",
                     (json_int_t)d->heads, "n_inner", (json_int_t)d->hidden,
                     "n_positions", (json_int_t)d->context, "layer_norm_epsilon",
                     d->epsilon, "activation_function",
                     tally_activation_name(d->activation), "attn_pdrop", 0.0,
                     "embd_pdrop", d->dropout, "resid_pdrop", d->dropout);
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = {"gpt2"};

    if (d->unscaled || d->scaled_by_layer) g.missing = "another scale of the scores";
    if (strncmp(tally_activation_name(d->activation), "gelu", 4) != 0)
        g.missing = "another activation than GELU";
    return g;
}

const tally_architecture tally_architecture_gpt2 = {
    .model_type = "gpt2",
    .class_name = "GPT2LMHeadModel",
    .blocks = "transformer.h",
    .parts = {input, block, output},
    .transposed = true,
    .has_fixed_hash = true,
    .read_config = read_config,
    .write_config = write_config,
    .gguf = gguf,
};
