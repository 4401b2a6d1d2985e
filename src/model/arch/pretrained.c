/* pretrained.c — a published language model, from its Hugging Face folder.
 *
 * config.json gives the layers (decoder.c), and the safetensors files their initial weights
 * (model/pretrained).  The config's dropout rates are not applied, so that the loss in
 * training is that of transformers in evaluation mode; the option `dropout` adds some. */

#include "model/pretrained/pretrained.h"

#include "model/model.h"
#include "model/net.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

typedef struct pretrained {
    char *dir;
    int init;
    double dropout;
} pretrained;

enum { FROM_WEIGHTS, FROM_RANDOM };

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, pretrained, dir, NULL, NULL,
        "Hugging Face folder with config.json, safetensors and tokenizer.json"),
    TALLY_OPTION(CHOICE, pretrained, init, "weights", "weights|random",
                 "start from the folder's weights, or train its architecture from "
                 "scratch"),
    TALLY_OPTION(REAL, pretrained, dropout, "0", "[0, 1)",
                 "dropout probability after the embedding and on each residual branch; "
                 "the rates in config.json are not used"),
    TALLY_END,
};

static tally_status check_dir(const pretrained *o)
{
    if (o->dir) return TALLY_OK;
    return TALLY_FAIL(OPTION, "model pretrained needs dir=DIR, a Hugging Face folder");
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const pretrained *o = chosen;

    TALLY_TRY(check_dir(o));
    TALLY_TRY(tally_pretrained_open(&net->pretrained, o->dir, o->init == FROM_WEIGHTS));
    TALLY_TRY(tally_decoder_check_data("pretrained", net, features));
    tally_decoder d = net->pretrained->config.decoder;

    if (classes != d.vocabulary)
        return TALLY_FAIL(
            MISMATCH,
            "%s has a vocabulary of %zu tokens, but the data has %zu; the "
            "data must use the model's tokenizer",
            o->dir, d.vocabulary, classes);
    d.dropout = o->dropout;
    if (d.dropout > 0) net->pretrained->config.has_dropout = false;
    return tally_decoder_build(&d, net);
}

/* Checks the folder, and makes its path absolute.  The run can then be used from any working directory. */
static tally_status hold(void *chosen)
{
    pretrained *o = chosen;
    tally_pretrained *folder;

    TALLY_TRY(check_dir(o));
    TALLY_TRY(tally_pretrained_open(&folder, o->dir, o->init == FROM_WEIGHTS));
    tally_pretrained_close(folder);
    char *absolute = realpath(o->dir, NULL);

    if (!absolute)
        return TALLY_FAIL(FILE, "cannot open %s: %s", o->dir, strerror(errno));
    free(o->dir);
    o->dir = absolute;
    return TALLY_OK;
}

/* A folder that cannot be read is reported by `build`. */
static size_t length(const void *chosen)
{
    const pretrained *o = chosen;
    tally_pretrained_config c;

    if (o->dir && tally_pretrained_read_config(&c, o->dir) == TALLY_OK)
        return c.decoder.context;
    tally_error_clear();
    return 0;
}

static const char declaration[] =
    "provides tokenizer pretrained\n"
    "if init=weights provides pretrained_weights\n"
    "rule=adamw schedule=cosine warmup=100 clip=norm:max=1 batch=8 epochs=3\n"
    "if init=weights implies rate=2e-5 sgd.rate=0.01 momentum.rate=0.001 nesterov.rate=0.001";

const tally_model_ops tally_model_pretrained = {
    .about = {.name = "pretrained",
              .brief = "published language model from a Hugging Face folder: Llama, "
                       "Mistral, Qwen or GPT-2", .paper = "arXiv:2302.13971",
              .options = options,
              .options_size = sizeof(pretrained),
              .brings = declaration},
    .build = build,
    .hold = hold,
    .length = length,
};
