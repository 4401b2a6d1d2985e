/* smollm3.c — SmolLM3: Llama whose every fourth layer has no position encoding.
 *
 * Yang et al., Rope to Nope and Back Again, 2025, arXiv:2501.18795. */

#include "model/pretrained/llama.h"

/* In no_rope_layers, 1 means that a layer does rotate. */
static void read_unrotated(tally_keys *r, tally_decoder *d)
{
    const json_t *list = tally_key_value(r, "no_rope_layers");
    const size_t interval = tally_key_size(r, "no_rope_layer_interval", 4);

    for (size_t i = 0; i < d->layers; i++) {
        const json_t *entry = json_array_get(list, i);

        if (list && !tally_json_is_integer_in(entry, 0, 1))
            tally_key_refuse(r, TALLY_FORMAT, "no_rope_layers",
                             "expected 0 or 1 for each layer");
        d->unrotated[i] = list ? json_number_value(entry) < 1 : (i + 1) % interval == 0;
        d->windowed[i] = d->unrotated[i];
    }
}

static void read_config(tally_keys *r, tally_decoder *d)
{
    tally_llama_read(
        r, d,
        (tally_default_sizes){128256, 32768, 36, 2048, 11008, 16, 4, .tied = true},
        1e-6);
    tally_read_padding(r, d, 128004);
    tally_read_rope(r, d, tally_read_default_rope(r, 2e6, 0));
    d->qkv_bias = d->out_bias = tally_key_flag(r, "attention_bias", false);
    d->ffn_bias = tally_key_flag(r, "mlp_bias", false);
    read_unrotated(r, d);
    tally_read_windows(r, d, tally_key_flag(r, "use_sliding_window", false), 0);
}

static tally_gguf_model gguf(const tally_decoder *d)
{
    tally_gguf_model g = {"smollm3", .rotates_neighbors = true};

    for (size_t i = 0; i < d->layers; i++)
        if (d->unrotated[i] != ((i + 1) % 4 == 0)) g.missing = "these no_rope_layers";
    if (d->out_bias || d->ffn_bias) g.missing = "biases";
    return g;
}

const tally_architecture tally_architecture_smollm3 = {
    .model_type = "smollm3",
    .class_name = "SmolLM3ForCausalLM",
    .blocks = "model.layers",
    .parts = {tally_llama_input, tally_llama_block, tally_llama_output},
    .read_config = read_config,
    .gguf = gguf,
};
