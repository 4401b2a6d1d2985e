/* pretrained.c — a published language model, from its Hugging Face folder.
 *
 * config.json selects the architecture, and the safetensors files give its initial weights
 * (model/pretrained).  The plan derives the option `dropout` from that config. */

#include "model/pretrained/pretrained.h"

#include "model/model.h"
#include "model/net.h"

typedef struct pretrained {
    char *dir;
    int init, quantize;
    double dropout;
} pretrained;

enum { FROM_WEIGHTS, FROM_RANDOM };

static const char quantized_types[] = "none"
#define QUANTIZED(name) "|" #name
#include "kernels/quantized/list.def"
#undef QUANTIZED
    ;

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, pretrained, dir, NULL, NULL,
        "Hugging Face folder with config.json, safetensors and tokenizer.json"),
    TALLY_OPTION(CHOICE, pretrained, init, "weights", "weights|random",
                 "start from the folder's weights, or train its architecture from "
                 "scratch"),
    TALLY_OPTION(REAL, pretrained, dropout, "0", "[0, 1)",
                 "dropout probability after the embedding and on each residual branch; "
                 "a run derives it from config.json"),
    TALLY_OPTION(
        CHOICE, pretrained, quantize, "none", quantized_types,
        "keep the frozen matrices in 8 or 4 bits; the embedding and the output "
        "layer get 8"),
    TALLY_END,
};

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const pretrained *o = chosen;

    TALLY_TRY(tally_pretrained_open(&net->pretrained, o->dir, o->init == FROM_WEIGHTS));
    if (tally_pretrained_classifies(net->pretrained))
        return tally_pretrained_refuse_task(net->pretrained);
    TALLY_TRY(tally_decoder_check_data("pretrained", net, features));
    tally_decoder d = net->pretrained->config.decoder;

    if (classes != d.vocabulary)
        return TALLY_FAIL(
            MISMATCH,
            "%s has a vocabulary of %zu tokens, but the data has %zu; the "
            "data must use the model's tokenizer",
            o->dir, d.vocabulary, classes);
    if (o->quantize)
        net->pretrained->quantized =
            (tally_stored_type)(TALLY_STORED_QUANTIZED + o->quantize - 1);
    d.dropout = o->dropout;
    return tally_decoder_build(&d, &net->pretrained->config.architecture->parts, net,
                               (tally_part_listener){0});
}

static tally_status hold(void *chosen)
{
    pretrained *o = chosen;

    return tally_pretrained_hold(&o->dir, o->init == FROM_WEIGHTS);
}

static size_t length(const void *chosen)
{
    return tally_pretrained_context(((const pretrained *)chosen)->dir);
}

static const char declaration[] =
    "provides tokenizer pretrained\n"
    "if init=weights provides pretrained_weights\n"
    "if !quantize=none !adapter needs freeze: only frozen weights are quantized; add --adapter lora\n"
    "if init=random rejects .quantize: only the weights of a folder are quantized\n"
    "rule=adamw schedule=cosine warmup=100 clip=norm:max=1 batch=8 epochs=3\n"
    "if init=weights implies rate=2e-5 sgd.rate=0.01 momentum.rate=0.001 nesterov.rate=0.001";

const tally_model_ops tally_model_pretrained = {
    .about = {.name = "pretrained",
              .brief = "published language model from a Hugging Face folder, such as "
                       "Llama, Qwen, Gemma or Phi", //
              .paper = "arXiv:2302.13971",
              .options = options,
              .options_size = sizeof(pretrained),
              .brings = declaration},
    .build = build,
    .hold = hold,
    .length = length,
};
