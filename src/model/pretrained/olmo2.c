/* olmo2.c — OLMo 2.
 *
 *     x <- x + rms_norm attention(x),   x <- x + rms_norm swiglu(x)
 *
 * Queries and keys are normalized over all heads together.  Team OLMo, 2 OLMo 2 Furious,
 * 2024, arXiv:2501.00656, section 2.1. */

#include "model/pretrained/llama.h"

/* clang-format off */
static const tally_decoder_part block[] = {
    {tally_add_attention, {TALLY_LLAMA_QKV, TALLY_LLAMA_QK_NORMS, TALLY_LLAMA_O}},
    {tally_add_norm, {{"post_attention_layernorm", "post_attention_norm"}}},
    {tally_add_residual},
    {tally_add_feed_forward, {TALLY_LLAMA_MLP}},
    {tally_add_norm, {{"post_feedforward_layernorm", "post_ffw_norm"}}},
    {tally_add_residual},
    {NULL}};

/* clang-format on */

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_llama_read(r, d, (tally_default_sizes){50304, 2048, 32, 4096, 11008, 32},
                     1e-5);
    tally_read_padding(r, d, 1);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", false);
    d->qk_norm = d->qk_norm_over_all = true;
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = {"olmo2", .needs_head = true};

    if (d->heads * d->head_width != d->width) g.missing = "a head_dim of its own";
    if (d->out_bias) g.missing = "attention biases";
    return g;
}

const tally_architecture tally_architecture_olmo2 = {
    .model_type = "olmo2",
    .class_name = "Olmo2ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
