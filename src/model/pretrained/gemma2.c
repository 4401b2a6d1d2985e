/* gemma2.c — Gemma 2.
 *
 *     x <- x + norm attention(norm x),   x <- x + norm geglu(norm x)
 *
 * The embedding is multiplied by sqrt(width), RMSNorm scales by 1 + gain, every other layer
 * has a sliding window, and scores and logits are soft-capped.  Gemma Team, Gemma 2, 2024,
 * arXiv:2408.00118, section 2. */

#include "model/pretrained/gemma.h"

/* clang-format off */
static const tally_decoder_part block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {TALLY_LLAMA_QKV, TALLY_LLAMA_O}},
    {tally_add_norm, {{"post_attention_layernorm", "post_attention_norm"}}},
    {tally_add_residual},
    {tally_add_norm, {{"pre_feedforward_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {TALLY_LLAMA_MLP}},
    {tally_add_norm, {{"post_feedforward_layernorm", "post_ffw_norm"}}},
    {tally_add_residual},
    {NULL}};

/* clang-format on */

void tally_gemma_read(tally_keys *r, tally_decoder *d, size_t vocabulary,
                      size_t context, size_t period)
{
    static const char *const gelu[] = {"gelu_pytorch_tanh", "gelu_new", NULL};

    tally_read_sizes(
        r, d,
        (tally_default_sizes){vocabulary, context, 26, 2304, 9216, 8, 4, 256, true});
    tally_read_padding(r, d, 0);
    d->rms_norm = d->unit_offset = d->separate = d->swiglu = d->gelu_gate = true;
    d->epsilon = tally_key_positive(r, "rms_norm_eps", 1e-6);
    d->embedding_scale = sqrt((double)d->width);
    d->attention_scale = 1 / sqrt(tally_key_positive(r, "query_pre_attn_scalar", 256));
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", false);
    if (!tally_word_is_among(tally_key_word(r, "hidden_activation", gelu[0]), gelu))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "hidden_activation",
                         "Tally supports gelu_pytorch_tanh");
    for (size_t i = 0; i < d->layers; i++)
        d->windowed[i] = (i + 1) % period != 0;
    tally_read_windows(r, d, true, 4096);
}

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_gemma_read(r, d, 256000, 8192, 2);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    d->attention_cap = tally_key_optional(r, "attn_logit_softcapping", 50);
    d->logit_cap = tally_key_optional(r, "final_logit_softcapping", 30);
}

tally_gguf_model tally_gemma_gguf(const tally_decoder *d, const char *architecture,
                                  size_t layers_of_27b)
{
    const size_t period = tally_window_period(d);
    const size_t width =
        d->layers == layers_of_27b ? d->width / d->heads : d->head_width;
    tally_gguf_model g = {architecture, .applies_window = true,
                          .attention_scale = 1 / sqrt((double)width)};

    g.keys[0] = (tally_gguf_key){".attention.sliding_window", TALLY_GGUF_COUNT,
                                 (double)d->window};
    g.keys[1] = (tally_gguf_key){".attention.sliding_window_pattern", TALLY_GGUF_COUNT,
                                 (double)period};
    g.keys[2] =
        (tally_gguf_key){".final_logit_softcapping", TALLY_GGUF_REAL, d->logit_cap};
    if (period < 2) g.missing = "these layer_types";
    if (d->out_bias) g.missing = "attention biases";
    return g;
}

/* llama.cpp always caps; a huge cap changes nothing. */
static tally_gguf_model gguf(const tally_decoder *d)
{
    const double none = 1e6;
    tally_gguf_model g = tally_gemma_gguf(d, "gemma2", 46);

    if (!(d->logit_cap > 0)) g.keys[2].value = none;
    g.keys[3] = (tally_gguf_key){".attn_logit_softcapping", TALLY_GGUF_REAL,
                                 d->attention_cap > 0 ? d->attention_cap : none};
    if (!d->tied) g.missing = "an output layer of its own";
    return g;
}

const tally_architecture tally_architecture_gemma2 = {
    .model_type = "gemma2",
    .class_name = "Gemma2ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
