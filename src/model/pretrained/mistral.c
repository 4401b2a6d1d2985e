/* mistral.c — Mistral: Llama with a sliding window.
 *
 * Jiang et al., Mistral 7B, 2023, arXiv:2310.06825, section 2. */

#include "model/pretrained/llama.h"

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_llama_read(r, d, (tally_default_sizes){32000, 131072, 32, 4096, 14336, 32, 8},
                     1e-6);
    tally_read_rope(r, d, tally_read_default_rope(r, 10000, 0));
    for (size_t i = 0; i < d->layers; i++)
        d->windowed[i] = true;
    tally_read_windows(r, d, true, 4096);
}

static json_t *write_config(const tally_decoder *d)
{
    const bool fits = tally_is_like_llama(d) && !d->qk_norm && !d->qkv_bias &&
                      !d->out_bias && !d->ffn_bias;

    return fits ? tally_llama_write(d) : NULL;
}

const tally_architecture tally_architecture_mistral = {
    .model_type = "mistral",
    .class_name = "MistralForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, tally_llama_block, tally_llama_output},
    .has_fixed_hash = true,
    .read_config = read_config,
    .write_config = write_config,
    .gguf = tally_llama_gguf,
};
