/* peft.c — a LoRA adapter as a folder that PEFT loads onto the base model.
 *
 *     adapter_config.json  adapter_model.safetensors  and the tokenizer's files */

#include "model/tuning/peft.h"

#include "base/allocation.h"
#include "model/tuning/patterns.h"
#include "model/tuning/tuning.h"
#include "tools/export/language/language_model.h"

#include <stdlib.h>

/* For each tensor of the base model. */
typedef struct adapter_tensors {
    bool *adapted;
    tally_array *arrays; /* A and B of the adapted ones */
    char (*names)[TALLY_PEFT_NAME_MOST];
    size_t count;
} adapter_tensors;

static void list_tensors(const language_model *lm, adapter_tensors *a)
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

static tally_status write_weights(const adapter_tensors *a, const char *folder)
{
    char path[TALLY_PATH_MOST];
    tally_file file = {0};

    TALLY_TRY(tally_path(path, "%s/adapter_model.safetensors", folder));
    tally_status status = tally_file_create(&file, path);

    if (!status)
        status = tally_safetensors_write(&file, a->arrays, a->count,
                                         (const char *[]){"format", "pt", NULL});
    if (!status) status = tally_file_finish(&file);
    tally_file_close(&file);
    return status;
}

static tally_status write_config(const language_model *lm, const adapter_tensors *a,
                                 const char *folder)
{
    const tally_low_rank *o = &lm->net->tuning->low_rank;
    const json_int_t alpha = o->alpha < 1e9 ? (json_int_t)o->alpha : 0;
    tally_substring name;
    char *targets;

    TALLY_TRY(tally_peft_name_targets(lm->hf, a->adapted, &targets));
    json_t *modules = json_array();

    for (const char *rest = targets; tally_pattern_next(&rest, &name);)
        json_array_append_new(modules, json_stringn(name.at, name.length));
    free(targets);
    return export_json(
        folder, "adapter_config.json",
        json_pack(
            "{s:s, s:s, s:o?, s:I, s:o, s:f, s:b, s:o, s:b, s:s, s:b}", "peft_type",
            "LORA", "task_type", "CAUSAL_LM", "base_model_name_or_path",
            json_string(lm->hf->dir), "r", (json_int_t)o->rank, "lora_alpha",
            (double)alpha < o->alpha ? json_real(o->alpha) : json_integer(alpha),
            "lora_dropout", o->dropout, "use_rslora", o->stabilized, "target_modules",
            modules, "fan_in_fan_out", !lm->hf->config.is_llama_family, "bias", "none",
            "inference_mode", 1));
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
    adapter_tensors a = {tally_arena_allocate(&arena, count, sizeof *a.adapted),
                         tally_arena_allocate(&arena, 2 * count, sizeof *a.arrays),
                         tally_arena_allocate(&arena, 2 * count, sizeof *a.names)};

    TALLY_TRY(tally_arena_check(&arena, "%zu tensors", count));
    list_tensors(lm, &a);
    TALLY_TRY(write_config(lm, &a, folder));
    TALLY_TRY(write_weights(&a, folder));
    return export_tokenizer(lm, folder);
}
