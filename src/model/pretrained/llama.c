/* llama.c — Llama 2 and 3, and SmolLM2.
 *
 *     x <- x + attention(rms_norm x),   x <- x + swiglu(rms_norm x)
 *
 * with rotary embeddings and grouped queries.  Touvron et al., LLaMA, 2023, arXiv:2302.13971,
 * section 2.2. */

#include "model/pretrained/llama.h"

/* clang-format off */
const tally_decoder_part tally_llama_input[] = {
    {tally_add_embedding, {{"model.embed_tokens", "token_embd"}}},
    {NULL}};

const tally_decoder_part tally_llama_block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {TALLY_LLAMA_QKV, TALLY_LLAMA_O}},
    {tally_add_residual},
    {tally_add_norm, {{"post_attention_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {TALLY_LLAMA_MLP}},
    {tally_add_residual},
    {NULL}};

const tally_decoder_part tally_llama_output[] = {
    {tally_add_norm, {{"model.norm", "output_norm"}}},
    {tally_add_head, {{"lm_head", "output"}}},
    {NULL}};

/* clang-format on */

void tally_llama_read(tally_keys *r, tally_decoder *d, tally_default_sizes absent,
                      double epsilon)
{
    tally_read_sizes(r, d, absent);
    d->rms_norm = d->separate = d->swiglu = true;
    d->epsilon = tally_key_positive(r, "rms_norm_eps", epsilon);
    if (!tally_word_is_among(tally_key_word(r, "hidden_act", "silu"),
                             (const char *[]){"silu", "swish", NULL}))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "hidden_act", "Tally supports silu");
}

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_llama_read(r, d, (tally_default_sizes){32000, 2048, 32, 4096, 11008, 32},
                     1e-6);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", false);
    d->ffn_bias = tally_key_flag(r, "mlp_bias", false);
}

bool tally_is_like_llama(const tally_decoder *d)
{
    return d->separate && d->rms_norm && d->rotary && d->swiglu;
}

static json_t *write_rope_scaling(const tally_rope *r)
{
    if (r->scaling == TALLY_ROPE_UNSCALED) return json_null();
    if (r->scaling == TALLY_ROPE_LINEAR)
        return json_pack("{s:s, s:f}", "rope_type", "linear", "factor", r->factor);
    return json_pack("{s:s, s:f, s:f, s:f, s:I}", "rope_type", "llama3", "factor",
                     r->factor, "low_freq_factor", r->low, "high_freq_factor", r->high,
                     "original_max_position_embeddings", (json_int_t)r->context);
}

json_t *tally_llama_write(const tally_decoder *d)
{
    return json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:f, s:s, s:b, s:b, s:f, s:o, s:o, s:b, s:i}",
        "hidden_size", (json_int_t)d->width, "intermediate_size", (json_int_t)d->hidden,
        "num_hidden_layers", (json_int_t)d->layers, "num_attention_heads",
        (json_int_t)d->heads, "num_key_value_heads", (json_int_t)d->kv_heads,
        "head_dim", (json_int_t)d->head_width, "max_position_embeddings",
        (json_int_t)d->context, "rms_norm_eps", d->epsilon, "hidden_act", "silu",
        "attention_bias", d->qkv_bias, "mlp_bias", d->ffn_bias, "rope_theta",
        d->rope.theta, "rope_scaling", write_rope_scaling(&d->rope), "sliding_window",
        d->windowed[0] ? json_integer((json_int_t)d->window) : json_null(),
        "use_sliding_window", d->windowed[0], "max_window_layers", 0);
}

static json_t *write_config(const tally_decoder *d)
{
    const bool fits = tally_is_like_llama(d) && !d->qk_norm && !tally_has_windows(d) &&
                      d->qkv_bias == d->out_bias;

    return fits ? tally_llama_write(d) : NULL;
}

tally_gguf_model tally_llama_gguf(const tally_decoder *d)
{
    (void)d;
    return (tally_gguf_model){"llama", .rotates_neighbors = true,
                              .reads_rope_factors = true, .reads_longrope = true};
}

const tally_architecture tally_architecture_llama = {
    .model_type = "llama",
    .class_name = "LlamaForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, tally_llama_block, tally_llama_output},
    .has_fixed_hash = true,
    .read_config = read_config,
    .write_config = write_config,
    .gguf = tally_llama_gguf,
};
