/* gemma3_text.c — the language model of Gemma 3.
 *
 * It is Gemma 2 with normalized queries and keys instead of soft-capped scores.  Five layers
 * of six have a sliding window, and rotary frequencies of their own.  Gemma Team, Gemma 3
 * Technical Report, 2025, arXiv:2503.19786, section 2. */

#include "model/pretrained/gemma.h"

/* clang-format off */
static const tally_decoder_part block[] = {
    {tally_add_norm, {{"input_layernorm", "attn_norm"}}},
    {tally_add_attention, {TALLY_LLAMA_QKV, TALLY_LLAMA_QK_NORMS, TALLY_LLAMA_O}},
    {tally_add_norm, {{"post_attention_layernorm", "post_attention_norm"}}},
    {tally_add_residual},
    {tally_add_norm, {{"pre_feedforward_layernorm", "ffn_norm"}}},
    {tally_add_feed_forward, {TALLY_LLAMA_MLP}},
    {tally_add_norm, {{"post_feedforward_layernorm", "post_ffw_norm"}}},
    {tally_add_residual},
    {NULL}};

/* clang-format on */

/* rope_parameters has an object for each type of layer.  Version 4 of transformers has
 * rope_theta and rope_scaling for full attention, and rope_local_base_freq for the rest. */
static void read_ropes(tally_keys *r, tally_decoder *d)
{
    json_t *both = json_object_get(r->object, "rope_parameters");
    json_t *full = json_object_get(both, "full_attention"),
           *sliding = json_object_get(both, "sliding_attention");
    json_auto_t *scaled = json_is_object(full)
                              ? json_copy(full)
                              : json_pack("{s:s}", "rope_type", "default");
    tally_default_rope absent = tally_read_default_rope(r, 1e6, 0);

    if (json_object_size(both) > (size_t)(full != NULL) + (sliding != NULL))
        tally_key_refuse(r, TALLY_FORMAT, "rope_parameters",
                         "expected the keys full_attention and sliding_attention");
    json_object_update(scaled, json_object_get(r->object, "rope_scaling"));
    absent.context = 0;
    d->rope = tally_read_rope_of(r, "full_attention", scaled, d, absent);
    absent.theta = tally_key_positive(r, "rope_local_base_freq", 1e4);
    d->window_rope = tally_read_rope_of(r, "sliding_attention", sliding, d, absent);
    if (d->rope.unrounded || d->window_rope.unrounded)
        tally_key_refuse(
            r, TALLY_UNSUPPORTED, "rope_parameters",
            "transformers ignores its key truncate in this model; remove it");
}

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_gemma_read(r, d, 262208, 131072,
                     tally_key_size(r, "sliding_window_pattern", 6));
    read_ropes(r, d);
    d->qk_norm = true;
    d->logit_cap = tally_key_optional(r, "final_logit_softcapping", 0);
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = tally_gemma_gguf(d, "gemma3", 62);

    g.keys[3] =
        (tally_gguf_key){".rope.freq_base_swa", TALLY_GGUF_REAL, d->window_rope.theta};
    if (d->window_rope.scaling != TALLY_ROPE_UNSCALED ||
        d->rope.scaling > TALLY_ROPE_LINEAR)
        g.missing = "this rope scaling";
    return g;
}

const tally_architecture tally_architecture_gemma3_text = {
    .model_type = "gemma3_text",
    .class_name = "Gemma3ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
