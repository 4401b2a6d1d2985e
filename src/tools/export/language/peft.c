/* peft.c — a LoRA adapter as a folder that PEFT loads onto the base model.
 *
 *     adapter_config.json  adapter_model.safetensors  and the tokenizer's files */

#include "model/tuning/peft.h"

#include "base/allocation.h"
#include "model/pretrained/hub/hub.h"
#include "model/tuning/patterns.h"
#include "model/tuning/tuning.h"
#include "model/weights/model_links.h"
#include "run/weights/base_model.h"
#include "run/weights/portable_paths.h"
#include "tools/export/language/language_model.h"

#include <inttypes.h>
#include <stdio.h>

typedef struct adapter_tensors {
    bool *adapted, *saved; /* for each tensor of the base model */
    tally_array *arrays;   /* A and B of the adapted ones, then the saved ones */
    char (*names)[TALLY_PEFT_NAME_MOST];
    size_t count;
    tally_pretrained_tensor *whole; /* the saved ones; their arrays have no data */
    size_t (*shapes)[2];
    size_t whole_count;
} adapter_tensors;

/* Whether the embedding is trained, and is also the output layer. */
static bool saves_tied(const language_model *lm, const adapter_tensors *a)
{
    return a->saved[0] && lm->hf->config.decoder.tied;
}

static void list_whole(adapter_tensors *a, tally_pretrained_tensor t)
{
    size_t *shape = a->shapes[a->whole_count];

    a->whole[a->whole_count++] = t;
    shape[0] = t.shape[t.transposed];
    shape[1] = t.shape[!t.transposed];
    tally_peft_saved_name(&t, a->names[a->count]);
    a->arrays[a->count] =
        (tally_array){a->names[a->count], "F32", t.dimensions, shape,
                      .bytes = tally_pretrained_values(&t) * sizeof(float)};
    a->count++;
}

static void list_saved(const language_model *lm, adapter_tensors *a)
{
    for (size_t i = 0; i < lm->net->layout->count; i++) {
        if (net_is_frozen(lm->net, i)) continue;
        const tally_pretrained_tensor *t =
            tally_pretrained_find(lm->hf, lm->net->layout->tensors[i].name);

        a->saved[t - lm->hf->tensors] = true;
        list_whole(a, *t);
    }
    if (saves_tied(lm, a)) list_whole(a, tally_pretrained_tied_head(lm->hf));
}

static void list_factors(const language_model *lm, adapter_tensors *a)
{
    const tally_layout *trained = &lm->m->logits.net.layout;

    for (size_t i = 0; i < lm->net->layout->count; i++) {
        const tally_tuned_tensor *tuned = &lm->net->tuning->tensors[i];

        if (!tuned->is_adapted) continue;
        const tally_pretrained_tensor *t =
            tally_pretrained_find(lm->hf, lm->net->layout->tensors[i].name);
        const tally_tensor *factor = tally_layout_tensor(trained, tuned->a);

        a->adapted[t - lm->hf->tensors] = true;
        for (size_t k = 0; k < 2; k++, a->count++) {
            tally_peft_tensor_name(t, k, a->names[a->count]);
            a->arrays[a->count] =
                (tally_array){a->names[a->count],
                              TALLY_REAL_DTYPE,
                              2,
                              factor[k].shape,
                              lm->m->weights.w + factor[k].span.first,
                              factor[k].span.count * sizeof(tally_real)};
        }
    }
}

static tally_status write_weights(const language_model *lm, const adapter_tensors *a,
                                  const char *folder)
{
    char path[TALLY_PATH_MOST], hash[TALLY_BASE_HASH_MOST];
    __attribute__((cleanup(tally_file_close))) tally_file file = {0};

    snprintf(hash, sizeof hash, "%016" PRIx64, tally_pretrained_hash(lm->hf));
    model_link_add(hash, lm->hf->dir);
    TALLY_TRY(tally_path(path, "%s/adapter_model.safetensors", folder));
    TALLY_TRY(tally_file_create(&file, path));
    TALLY_TRY(tally_safetensors_write(
        &file, a->arrays, a->count,
        (const char *[]){"format", "pt", "base_hash", hash, NULL}));
    for (const tally_pretrained_tensor *t = a->whole; t < a->whole + a->whole_count;
         t++)
        TALLY_TRY(language_model_write(
            lm, t, (tensor_form){TALLY_STORED_F32, t->transposed}, &file));
    return tally_file_finish(&file);
}

static tally_status append_modules(const language_model *lm, const bool *selected,
                                   json_t *list)
{
    TALLY_SCOPED char *modules = NULL;
    tally_substring name;

    TALLY_TRY(tally_peft_name_modules(lm->hf, selected, &modules));
    for (const char *rest = modules; tally_pattern_next(&rest, &name);)
        json_array_append_new(list, json_stringn(name.at, name.length));
    return TALLY_OK;
}

static tally_status write_config(const language_model *lm, const adapter_tensors *a,
                                 const char *folder)
{
    const tally_low_rank *o = &lm->net->tuning->low_rank;
    const json_int_t alpha = o->alpha < 1e9 ? (json_int_t)o->alpha : 0;
    json_auto_t *targets = json_array();
    json_auto_t *saved = json_array();
    char base[TALLY_PATH_MOST];

    TALLY_TRY(append_modules(lm, a->adapted, targets));
    TALLY_TRY(append_modules(lm, a->saved, saved));
    TALLY_TRY(portable_model_name(lm->hf->dir, base));
    tally_hub_model hub;
    const bool is_on_hub = tally_hub_model_of(lm->hf->dir, &hub);
    json_t *json = json_pack(
        "{s:s, s:s, s:o?, s:I, s:o, s:f, s:b, s:O, s:b, s:s, s:b}", "peft_type", "LORA",
        "task_type", "CAUSAL_LM", "base_model_name_or_path",
        json_string(is_on_hub ? hub.name : base), "r", (json_int_t)o->rank,
        "lora_alpha",
        (double)alpha < o->alpha ? json_real(o->alpha) : json_integer(alpha),
        "lora_dropout", o->dropout, "use_rslora", o->stabilized, "target_modules",
        targets, "fan_in_fan_out", lm->hf->config.architecture->transposed, "bias",
        "none", "inference_mode", 1);

    if (is_on_hub) json_object_set_new(json, "revision", json_string(hub.revision));
    if (a->whole_count) json_object_set(json, "modules_to_save", saved);
    if (saves_tied(lm, a)) {
        json_array_append_new(saved, json_string("lm_head"));
        json_object_set_new(json, "ensure_weight_tying", json_true());
    }
    return export_json(folder, "adapter_config.json", json);
}

tally_status export_peft(const language_model *lm, const char *folder)
{
    const size_t count = lm->hf->count;
    TALLY_SCOPED_ARENA arena = {0};

    if (!lm->net->tuning || !lm->net->tuning->adapter)
        return TALLY_FAIL(OPTION,
                          "%s was trained without --adapter, so it has no adapter to "
                          "export; use --format hf",
                          lm->m->path);
    adapter_tensors a = {
        .adapted = tally_arena_allocate(&arena, count, sizeof *a.adapted),
        .saved = tally_arena_allocate(&arena, count, sizeof *a.saved),
        .arrays = tally_arena_allocate(&arena, 2 * count, sizeof *a.arrays),
        .names = tally_arena_allocate(&arena, 2 * count, sizeof *a.names),
        .whole = tally_arena_allocate(&arena, count + 1, sizeof *a.whole),
        .shapes = tally_arena_allocate(&arena, count + 1, sizeof *a.shapes)};

    TALLY_TRY(tally_arena_check(&arena, "%zu tensors", count));
    if (tally_pretrained_is_quantized(lm->hf))
        snprintf(lm->m->warning, sizeof lm->m->warning,
                 "the adapter was trained on a quantized base, and computes slightly "
                 "different values on the original; --format hf keeps the function");
    list_factors(lm, &a);
    list_saved(lm, &a);
    TALLY_TRY(write_config(lm, &a, folder));
    TALLY_TRY(write_weights(lm, &a, folder));
    return export_tokenizer(lm, folder);
}
