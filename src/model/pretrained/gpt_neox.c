/* gpt_neox.c — GPT-NeoX and Pythia.
 *
 *     x <- x + attention(layer_norm x) + linear(gelu(linear(layer_norm x)))
 *
 * or one branch after the other.  A quarter of each head is rotated.  Black et al.,
 * GPT-NeoX-20B, 2022, arXiv:2204.06745, section 2.1. */

#include "model/pretrained/settings.h"

#include <string.h>

/* clang-format off */
static const tally_decoder_part input[] = {
    {tally_add_embedding, {{"gpt_neox.embed_in", "token_embd"}}},
    {NULL}};

static const tally_decoder_part block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {{"attention.query_key_value", "attn_qkv"},
                           {"attention.dense", "attn_output"}}},
    {tally_add_residual},
    {tally_add_fork},
    {tally_add_norm, {{"post_attention_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {{"mlp.dense_h_to_4h", "ffn_up"},
                              {"mlp.dense_4h_to_h", "ffn_down"}}},
    {tally_add_residual},
    {NULL}};

static const tally_decoder_part output[] = {
    {tally_add_norm, {{"gpt_neox.final_layer_norm", "output_norm"}}},
    {tally_add_head, {{"embed_out", "output"}}},
    {NULL}};

/* clang-format on */

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_default_rope rope = {tally_key_positive(r, "rotary_emb_base", 10000)};

    tally_read_sizes(r, d, (tally_default_sizes){50432, 2048, 44, 6144, 24576, 64});
    if (d->kv_heads != d->heads || d->heads * d->head_width != d->width)
        tally_key_refuse(
            r, TALLY_FORMAT, "num_attention_heads",
            "that many heads of queries, keys and values must fill hidden_size");
    d->interleaved = d->ffn_bias = true;
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", true);
    d->parallel = tally_key_flag(r, "use_parallel_residual", true);
    d->epsilon = tally_key_positive(r, "layer_norm_eps", 1e-5);
    d->config_dropout = tally_key_rate(r, "hidden_dropout", 0);
    d->activation = tally_read_activation(r, "hidden_act", "gelu");
    rope.fraction = tally_key_positive(r, "rotary_pct", 0.25);
    rope.context = tally_key_size(r, "original_max_position_embeddings", 0);
    tally_read_rope(r, d, rope);
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = {"gptneox", .needs_head = true};

    g.keys[0] =
        (tally_gguf_key){".use_parallel_residual", TALLY_GGUF_FLAG, d->parallel};
    if (!d->out_bias) g.missing = "attention_bias false";
    if (strncmp(tally_activation_name(d->activation), "gelu", 4) != 0)
        g.missing = "another activation than GELU";
    return g;
}

const tally_architecture tally_architecture_gpt_neox = {
    .model_type = "gpt_neox",
    .class_name = "GPTNeoXForCausalLM",
    .blocks = "gpt_neox.layers",
    .parts = {input, block, output},
    .read_config = read_config,
    .gguf = gguf,
};
