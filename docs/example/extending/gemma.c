/* gemma.c — Gemma: Llama with a scaled embedding, a GELU gate, and gains offset by 1.
 *
 * Gemma Team, Gemma, 2024, arXiv:2403.08295, section 2. */

#include "model/pretrained/llama.h"

/* clang-format off */
static const tally_decoder_part block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {{"self_attn.q_proj", "attn_q"}, {"self_attn.k_proj", "attn_k"},
                           {"self_attn.v_proj", "attn_v"}, {"self_attn.o_proj", "attn_output"}}},
    {tally_add_residual},
    {tally_add_norm, {{"post_attention_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {{"mlp.gate_proj", "ffn_gate"}, {"mlp.up_proj", "ffn_up"},
                              {"mlp.down_proj", "ffn_down"}}},
    {tally_add_residual},
    {NULL}};

/* clang-format on */

static void read_config(tally_keys *r, tally_decoder *d)
{
    static const char *const gelu[] = {"gelu_pytorch_tanh", NULL};
    const tally_default_sizes absent = {.vocabulary = 256000,
                                        .context = 8192,
                                        .layers = 28,
                                        .width = 3072,
                                        .hidden = 24576,
                                        .heads = 16,
                                        .kv_heads = 16,
                                        .head_width = 256,
                                        .tied = true};

    tally_read_sizes(r, d, absent);
    tally_read_padding(r, d, 0);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    d->rms_norm = d->unit_offset = d->separate = d->swiglu = d->gelu_gate = true;
    d->epsilon = tally_key_positive(r, "rms_norm_eps", 1e-6);
    d->embedding_scale = sqrt((double)d->width);
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", false);
    if (!tally_word_is_among(tally_key_word(r, "hidden_act", gelu[0]), gelu))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "hidden_act",
                         "Tally supports gelu_pytorch_tanh");
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = {.architecture = "gemma"};

    if (d->out_bias) g.missing = "attention biases";
    if (!d->tied) g.missing = "an output layer of its own";
    return g;
}

const tally_architecture tally_architecture_gemma = {
    .model_type = "gemma",
    .class_name = "GemmaForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
