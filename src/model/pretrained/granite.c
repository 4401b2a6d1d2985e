/* granite.c — Granite: Llama with constant factors of the embedding, the scores, the residual
 * branches and the logits.
 *
 * They are those of the maximal update parametrization: Shen et al., Power Scheduler, 2024,
 * arXiv:2408.13359. */

#include "model/pretrained/llama.h"

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_architecture_llama.read_config(r, d);
    tally_read_padding(r, d, -1);
    d->embedding_scale = tally_key_positive(r, "embedding_multiplier", 1);
    d->attention_scale = tally_key_positive(r, "attention_multiplier", 1);
    d->residual_scale = tally_key_positive(r, "residual_multiplier", 1);
    d->logit_scale = 1 / tally_key_positive(r, "logits_scaling", 1);
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = tally_llama_gguf(d);

    g.architecture = "granite";
    g.keys[0] =
        (tally_gguf_key){".embedding_scale", TALLY_GGUF_REAL, d->embedding_scale};
    g.keys[1] =
        (tally_gguf_key){".attention.scale", TALLY_GGUF_REAL, d->attention_scale};
    g.keys[2] = (tally_gguf_key){".residual_scale", TALLY_GGUF_REAL, d->residual_scale};
    g.keys[3] = (tally_gguf_key){".logit_scale", TALLY_GGUF_REAL, 1 / d->logit_scale};
    return g;
}

const tally_architecture tally_architecture_granite = {
    .model_type = "granite",
    .class_name = "GraniteForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, tally_llama_block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
