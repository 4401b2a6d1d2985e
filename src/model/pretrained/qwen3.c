/* qwen3.c — Qwen3: Llama with RMSNorm on each head of queries and keys.
 *
 * Yang et al., Qwen3 Technical Report, 2025, arXiv:2505.09388, section 2. */

#include "model/pretrained/llama.h"

/* clang-format off */
static const tally_decoder_part block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {TALLY_LLAMA_QKV, TALLY_LLAMA_QK_NORMS, TALLY_LLAMA_O}},
    {tally_add_residual},
    {tally_add_norm, {{"post_attention_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {TALLY_LLAMA_MLP}},
    {tally_add_residual},
    {NULL}};

/* clang-format on */

static void read_config(tally_keys *r, tally_decoder *d)
{
    const size_t first =
        tally_key_integer(r, "max_window_layers", 28, 0, TALLY_KEY_SIZE_MOST);

    tally_llama_read(
        r, d, (tally_default_sizes){151936, 32768, 32, 4096, 22016, 32, 32, 128}, 1e-6);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    for (size_t i = first; i < d->layers; i++)
        d->windowed[i] = true;
    tally_read_windows(r, d, tally_key_flag(r, "use_sliding_window", false), 4096);
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", false);
    d->qk_norm = true;
}

static json_t *write_config(const tally_decoder *d)
{
    const bool fits = tally_is_like_llama(d) && d->qk_norm && !d->ffn_bias &&
                      d->qkv_bias == d->out_bias;

    return fits ? tally_llama_write(d) : NULL;
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    return (tally_gguf_model){"qwen3", d->qkv_bias ? "attention biases" : NULL};
}

const tally_architecture tally_architecture_qwen3 = {
    .model_type = "qwen3",
    .class_name = "Qwen3ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, block, tally_llama_output},
    .has_fixed_hash = true,
    .read_config = read_config,
    .write_config = write_config,
    .gguf = gguf,
};
