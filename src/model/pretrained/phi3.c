/* phi3.c — Phi-3, Phi-3.5-mini, Phi-4 and Phi-4-mini.
 *
 * It is Llama with one matrix for queries, keys and values, and one for the gate and the up
 * projection.  Phi-4-mini rotates three quarters of each head.  Abdin et al., Phi-3 Technical
 * Report, 2024, arXiv:2404.14219, section 2. */

#include "model/pretrained/llama.h"

#include <string.h>

/* clang-format off */
static const tally_decoder_part block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {{"self_attn.qkv_proj", "attn_qkv"}, TALLY_LLAMA_O}},
    {tally_add_residual},
    {tally_add_norm, {{"post_attention_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {{"mlp.gate_up_proj", "ffn_up"}, {"mlp.down_proj", "ffn_down"}}},
    {tally_add_residual},
    {NULL}};

/* clang-format on */

static void read_config(tally_keys *r, tally_decoder *d)
{
    const char *code = json_string_value(json_object_get(
        json_object_get(r->object, "auto_map"), "AutoModelForCausalLM"));
    tally_default_rope rope = tally_read_default_rope(r, 10000, 1);

    /* The published folders have a copy of the class that transformers has. */
    if (code && strstr(code, "modeling_phi3.Phi3ForCausalLM"))
        tally_key_accept(r, "auto_map");
    tally_llama_read(r, d, (tally_default_sizes){32064, 4096, 32, 3072, 8192, 32},
                     1e-5);
    tally_read_padding(r, d, 32000);
    d->config_dropout = tally_key_rate(r, "resid_pdrop", 0);
    d->separate = false;
    d->fused_gate = true;
    if (!rope.context) rope.context = 4096;
    rope.yarn_is_longrope = true;
    tally_read_rope(r, d, rope);
    d->window = tally_key_size(r, "sliding_window", 0);
    for (size_t i = 0; i < d->layers; i++)
        d->windowed[i] = d->window > 0;
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    return (tally_gguf_model){
        "phi3", d->heads * d->head_width != d->width ? "a head_dim of its own" : NULL,
        .reads_longrope = true};
}

const tally_architecture tally_architecture_phi3 = {
    .model_type = "phi3",
    .class_name = "Phi3ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
