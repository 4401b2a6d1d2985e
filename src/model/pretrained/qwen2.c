/* qwen2.c — Qwen2 and 2.5: Llama with biases of queries, keys and values.
 *
 * Yang et al., Qwen2 Technical Report, 2024, arXiv:2407.10671, section 2.2.1. */

#include "model/pretrained/llama.h"

static void read_config(tally_keys *r, tally_decoder *d)
{
    const size_t first =
        tally_key_integer(r, "max_window_layers", 28, 0, TALLY_KEY_SIZE_MOST);

    tally_llama_read(
        r, d, (tally_default_sizes){151936, 32768, 32, 4096, 22016, 32, 32}, 1e-6);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    for (size_t i = first; i < d->layers; i++)
        d->windowed[i] = true;
    tally_read_windows(r, d, tally_key_flag(r, "use_sliding_window", false), 4096);
    d->qkv_bias = true;
}

static json_t *write_config(const tally_decoder *d)
{
    const bool fits = tally_is_like_llama(d) && !d->qk_norm && d->qkv_bias &&
                      !d->out_bias && !d->ffn_bias;

    return fits ? tally_llama_write(d) : NULL;
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    return (tally_gguf_model){
        "qwen2", d->heads * d->head_width != d->width ? "a head_dim of its own" : NULL};
}

const tally_architecture tally_architecture_qwen2 = {
    .model_type = "qwen2",
    .class_name = "Qwen2ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, tally_llama_block, tally_llama_output},
    .has_fixed_hash = true,
    .read_config = read_config,
    .write_config = write_config,
    .gguf = gguf,
};
