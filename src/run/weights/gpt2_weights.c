/* gpt2_weights.c — the tensors of GPT-2, as nanoGPT and Hugging Face save them.
 *
 *     wte, wpe, h.N.{ln_1, attn.c_attn, attn.c_proj, ln_2, mlp.c_fc, mlp.c_proj}, ln_f, lm_head
 *
 * Both use these names.  nanoGPT has nn.Linear, [out, in], and the exact GELU; Hugging Face has
 * Conv1D, [in, out], and by default the tanh approximation.  The shape of c_attn tells which
 * it is, also for the square attn.c_proj. */

#include "run/weights/gpt2_weights.h"

#include "model/layer/option.h"
#include "model/weights/weight_files.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCKS_MOST = 100000, CONFIG_BYTES_MOST = 1 << 20 };

/* ---- names ---- */

/* Module `theirs` of block N is layer number each N + first of its kind. */
static const struct {
    const char *theirs, *layer;
    size_t each, first;
    const char *tensor;
} block[] = {
    {"ln_1.",        "layer_norm", 2, 1, "."         },
    {"attn.c_attn.", "attention",  1, 1, ".in_proj_" },
    {"attn.c_proj.", "attention",  1, 1, ".out_proj."},
    {"ln_2.",        "layer_norm", 2, 2, "."         },
    {"mlp.c_fc.",    "linear",     2, 1, "."         },
    {"mlp.c_proj.",  "linear",     2, 2, "."         },
};

/* What follows prefix in name; NULL when name does not start with it. */
static const char *after(const char *name, const char *prefix)
{
    size_t n = strlen(prefix);

    return strncmp(name, prefix, n) == 0 ? name + n : NULL;
}

static const char *name_of(const tally_state_tensor *t)
{
    const char *inner = after(t->name, "transformer.");

    return inner ? inner : t->name;
}

static const tally_state_tensor *find(const tally_state_dict *d, const char *name)
{
    for (size_t i = 0; i < d->count; i++)
        if (strcmp(name_of(&d->tensors[i]), name) == 0) return &d->tensors[i];
    return NULL;
}

/* Returns N + 1 for a tensor of block N, else 0. */
static size_t rename_in_block(tally_state_tensor *t, bool transposed)
{
    const char *number = after(name_of(t), "h.");
    char *end;

    if (!number) return 0;
    size_t n = strtoul(number, &end, 10);
    if (end == number || *end != '.' || n >= BLOCKS_MOST) return 0;
    for (size_t i = 0; i < sizeof block / sizeof *block; i++) {
        const char *rest = after(end + 1, block[i].theirs);

        if (!rest) continue;
        snprintf(t->alias, sizeof t->alias, "%s%zu%s%.40s", block[i].layer,
                 block[i].each * n + block[i].first, block[i].tensor, rest);
        t->transposed = transposed && t->array->dimensions == 2;
    }
    return n + 1;
}

/* head_is_table: the file has tied weights under the name of the head only. */
static void rename_outside(tally_state_tensor *t, size_t blocks, bool head_is_table)
{
    const char *name = name_of(t), *rest;

    if (strcmp(name, head_is_table ? "lm_head.weight" : "wte.weight") == 0)
        snprintf(t->alias, sizeof t->alias, "embedding1.weight");
    else if (strcmp(name, "wpe.weight") == 0)
        snprintf(t->alias, sizeof t->alias, "embedding1.places.weight");
    else if ((rest = after(name, "ln_f.")) != NULL)
        snprintf(t->alias, sizeof t->alias, "layer_norm%zu.%.40s", 2 * blocks + 1,
                 rest);
    else if ((rest = after(name, "lm_head.")) != NULL)
        snprintf(t->alias, sizeof t->alias, "linear%zu.%.40s", 2 * blocks + 1, rest);
}

bool tally_gpt2_rename(tally_state_dict *d, const tally_torch_model *m)
{
    const tally_state_tensor *qkv = find(d, "h.0.attn.c_attn.weight");
    size_t blocks = 0;

    if (!qkv || qkv->array->dimensions != 2) return false;
    bool transposed = qkv->array->shape[1] > qkv->array->shape[0];
    bool head_is_table = m->count > 0 && m->tensors[0].tied && !find(d, "wte.weight");

    for (size_t i = 0; i < d->count; i++) {
        size_t n = rename_in_block(&d->tensors[i], transposed);

        if (n > blocks) blocks = n;
    }
    for (size_t i = 0; i < d->count; i++)
        rename_outside(&d->tensors[i], blocks, head_is_table);
    return transposed;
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

static const char *configured_activation(const json_t *config)
{
    static const char *const synonyms[][2] = {
        {"gelu_pytorch_tanh", "gelu_new"},
        {"gelu_fast",         "gelu_new"},
        {"gelu_python",       "gelu"    },
        {"swish",             "silu"    },
    };
    const char *name =
        json_string_value(json_object_get(config, "activation_function"));

    if (!name) return "gelu_new";
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
        if (strcmp(name, synonyms[i][0]) == 0) return synonyms[i][1];
    return name;
}

static tally_status check_number(const char *path, const json_t *config,
                                 const char *key, const tally_layer *l, double has)
{
    const json_t *value = json_object_get(config, key);

    if (!json_is_number(value) || fabs(json_number_value(value) - has) <= 1e-6 * has)
        return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "%s has %s %g, and layer %s has %g", path, key,
                      json_number_value(value), l->name, has);
}

static tally_status check_layer(const char *path, const json_t *config,
                                const tally_layer *l)
{
    const char *has = activation_of(l), *wanted = configured_activation(config);

    if (has && strcmp(has, wanted) != 0)
        return TALLY_FAIL(
            MISMATCH,
            "%s has activation_function %.60s, and layer %s computes %s: of "
            "Hugging Face's GPT-2 (transposed Conv1D weights), gelu_new is "
            "transformer:form=tanh and gelu is form=erf",
            path, wanted, l->name, has);
    if (tally_layer_is(l, "attention"))
        return check_number(path, config, "n_head", l,
                            (double)*(const uint64_t *)tally_layer_option(l, "heads"));
    if (tally_layer_is(l, "layer_norm"))
        return check_number(path, config, "layer_norm_epsilon", l,
                            *(const double *)tally_layer_option(l, "epsilon"));
    return TALLY_OK;
}

static tally_status check_config(const char *path, const json_t *config,
                                 const tally_torch_model *m)
{
    if (json_is_false(json_object_get(config, "scale_attn_weights")) ||
        json_is_true(json_object_get(config, "scale_attn_by_inverse_layer_idx")))
        return TALLY_FAIL(
            MISMATCH,
            "%s changes scale_attn_weights or "
            "scale_attn_by_inverse_layer_idx; layer attention always divides "
            "scores by the square root of the head size",
            path);
    for (size_t i = 0; i < m->layer_count; i++)
        TALLY_TRY(check_layer(path, config, &m->layers[i]));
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
    if (there) TALLY_TRY(tally_file_read(beside, CONFIG_BYTES_MOST, &text, &n));
    json_auto_t *config = there ? json_loadb(text, n, 0, NULL) : NULL;
    const char *type = json_string_value(json_object_get(config, "model_type"));

    if (type && strcmp(type, "gpt2") == 0) return check_config(beside, config, m);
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
