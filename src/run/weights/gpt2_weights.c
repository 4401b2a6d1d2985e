/* gpt2_weights.c — reads a file with GPT-2's tensors into the model `transformer`.
 *
 * nanoGPT and Hugging Face both use the names of model/pretrained/gpt2.c.  nanoGPT has
 * nn.Linear, [out, in], and the exact GELU; Hugging Face has Conv1D, [in, out], and by default
 * the tanh approximation.  The shape of the first matrix of a block tells which it is. */

#include "run/weights/gpt2_weights.h"

#include "data/io/decoder.h"
#include "model/layer/option.h"
#include "model/pretrained/pretrained.h"
#include "model/pretrained/settings.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- names ---- */

/* The first number in the name of a block's tensor is that of the block. */
static size_t count_blocks(const tally_state_dict *d)
{
    size_t blocks = 1;

    for (size_t i = 0; i < d->count; i++) {
        const char *name = d->tensors[i].name;
        const size_t before = strcspn(name, "0123456789");
        const size_t n = strtoul(name + before, NULL, 10);

        if (before > 0 && name[before - 1] == '.' && n >= blocks &&
            n < TALLY_DECODER_LAYERS_MOST)
            blocks = n + 1;
    }
    return blocks;
}

static tally_state_tensor *find(const tally_state_dict *d, const tally_pretrained *gpt2,
                                const tally_pretrained_tensor *t)
{
    for (size_t i = 0; i < d->count; i++)
        if (tally_pretrained_is_named(gpt2, t, d->tensors[i].name))
            return &d->tensors[i];
    return NULL;
}

/* Returns whether the matrices are transposed. */
static bool set_aliases(tally_state_dict *d, const tally_pretrained *gpt2, bool is_tied)
{
    const tally_pretrained_tensor *t = gpt2->tensors;

    while (!t->transposed)
        t++;
    const tally_state_tensor *qkv = find(d, gpt2, t);

    if (!qkv || qkv->array->dimensions != 2) return false;
    const bool transposed = qkv->array->shape[1] > qkv->array->shape[0];
    /* A file may have tied weights under the name of the head only. */
    const bool head_is_table = is_tied && !find(d, gpt2, gpt2->tensors);
    tally_pretrained_tensor bias = gpt2->tensors[gpt2->count - 1]; /* of another head */

    memcpy(strrchr(bias.name, '.'), ".bias", sizeof ".bias");
    memcpy(strrchr(bias.published, '.'), ".bias", sizeof ".bias");
    bias.kind = TALLY_BIAS;
    for (size_t i = 0; i <= gpt2->count; i++) {
        t = i < gpt2->count ? &gpt2->tensors[i] : &bias;
        tally_state_tensor *found = find(d, gpt2, t);
        const bool is_table = head_is_table && i + 1 == gpt2->count;

        if (!found) continue;
        snprintf(found->alias, sizeof found->alias, "%s",
                 (is_table ? gpt2->tensors : t)->name);
        found->transposed =
            transposed && t->transposed && found->array->dimensions == 2;
    }
    return transposed;
}

tally_status tally_gpt2_rename(tally_state_dict *d, const tally_torch_model *m,
                               bool *transposed)
{
    tally_pretrained gpt2 = {0};
    char config[96];

    snprintf(
        config, sizeof config,
        "{\"model_type\": \"gpt2\", \"n_layer\": %zu, \"tie_word_embeddings\": false}",
        count_blocks(d));
    TALLY_TRY(
        tally_pretrained_config_parse(&gpt2.config, "GPT-2", config, strlen(config)));
    tally_status status = tally_pretrained_list(&gpt2);

    *transposed = !status && set_aliases(d, &gpt2, m->count > 0 && m->tensors[0].tied);
    free(gpt2.tensors);
    return status;
}

/* ---- config.json ---- */

/* Hugging Face's name for the activation function that a layer applies; NULL: it has none. */
static const char *activation_of(const tally_layer *l)
{
    if (tally_layer_is(l, "linear"))
        return *(const bool *)tally_layer_option(l, "gelu") ? "gelu" : NULL;
    if (tally_layer_is(l, "gelu"))
        return *(const int *)tally_layer_option(l, "form") == 0 ? "gelu" : "gelu_new";
    bool none = l->tensors > 0 || l->reads[1] > 0 || tally_layer_is(l, "dropout") ||
                tally_layer_is(l, "stochastic_depth");
    return none ? NULL : l->ops->about.name;
}

static tally_status check_number(const char *path, const char *key, double wanted,
                                 const tally_layer *l, double has)
{
    if (fabs(wanted - has) <= 1e-6 * has) return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "%s has %s %g, and layer %s has %g", path, key, wanted,
                      l->name, has);
}

static tally_status check_layer(const char *path, const tally_decoder *d,
                                const tally_layer *l)
{
    const char *has = activation_of(l), *wanted = tally_activation_name(d->activation);

    if (has && strcmp(has, wanted) != 0)
        return TALLY_FAIL(
            MISMATCH,
            "%s has activation_function %.60s, and layer %s computes %s: of "
            "Hugging Face's GPT-2 (transposed Conv1D weights), gelu_new is "
            "transformer:form=tanh and gelu is form=erf",
            path, wanted, l->name, has);
    if (tally_layer_is(l, "attention"))
        return check_number(path, "n_head", (double)d->heads, l,
                            (double)*(const uint64_t *)tally_layer_option(l, "heads"));
    if (tally_layer_is(l, "layer_norm"))
        return check_number(path, "layer_norm_epsilon", d->epsilon, l,
                            *(const double *)tally_layer_option(l, "epsilon"));
    return TALLY_OK;
}

static tally_status check_config(const char *path, const char *text, size_t n,
                                 const tally_torch_model *m)
{
    tally_pretrained_config c;

    TALLY_TRY(tally_pretrained_config_parse(&c, path, text, n));
    if (c.decoder.unscaled || c.decoder.scaled_by_layer)
        return TALLY_FAIL(
            MISMATCH,
            "%s changes scale_attn_weights or "
            "scale_attn_by_inverse_layer_idx; layer attention always divides "
            "scores by the square root of the head size",
            path);
    for (size_t i = 0; i < m->layer_count; i++)
        TALLY_TRY(check_layer(path, &c.decoder, &m->layers[i]));
    return TALLY_OK;
}

tally_status tally_gpt2_check(const char *path, const tally_torch_model *m,
                              const char **warning)
{
    char beside[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n = 0;
    bool there;

    TALLY_TRY(tally_path_beside(beside, path, "config.json"));
    TALLY_TRY(tally_file_look(beside, &there, NULL));
    if (there)
        TALLY_TRY(tally_text_file_read(beside, TALLY_CONFIG_BYTES_MOST, &text, &n));
    json_auto_t *config = there ? json_loadb(text, n, 0, NULL) : NULL;
    const char *type = json_string_value(json_object_get(config, "model_type"));

    if (type && strcmp(type, "gpt2") == 0) return check_config(beside, text, n, m);
    /* There is no such file, or it describes something else. */
    for (size_t i = 0; i < m->layer_count; i++) {
        const char *has = activation_of(&m->layers[i]);

        if (has && strcmp(has, "gelu_new") != 0)
            *warning =
                "these are Hugging Face's GPT-2 weights (transposed Conv1D) without "
                "a config.json; unless it said otherwise they need the tanh "
                "approximation of GELU, transformer:form=tanh";
    }
    return TALLY_OK;
}
