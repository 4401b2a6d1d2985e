/* hugging_face.c — a model as a folder that transformers or timm loads; an adapter is merged.
 *
 *     config.json  generation_config.json  model.safetensors  and the tokenizer's files */

#include "base/allocation.h"
#include "tools/export/language/language_model.h"

#include <string.h>

static const struct {
    const char *safetensors, *torch;
} dtypes[] = {
    [TALLY_STORED_F32] = {"F32",  "float32" },
    [TALLY_STORED_F16] = {"F16",  "float16" },
    [TALLY_STORED_BF16] = {"BF16", "bfloat16"}
};

/* ---- the config of a model that was trained from scratch ---- */

static json_t *token_id(uint32_t token)
{
    return token == TALLY_NO_TOKEN ? json_null() : json_integer(token);
}

static json_t *describe(const language_model *lm)
{
    const tally_pretrained_config *c = &lm->hf->config;
    json_t *json = c->architecture->write_config(&c->decoder);

    json_object_update_new(json,
                           json_pack("{s:[s], s:s, s:I, s:o, s:o}", "architectures",
                                     c->architecture->class_name, "model_type",
                                     c->architecture->model_type, "vocab_size",
                                     (json_int_t)c->decoder.vocabulary, "bos_token_id",
                                     token_id(lm->m->tokens.bos), "eos_token_id",
                                     token_id(lm->m->tokens.eos)));
    return json;
}

/* ---- the files ---- */

static tally_status write_config(const language_model *lm, tally_stored_type type,
                                 const char *folder)
{
    json_auto_t *json = lm->hf->dir ? NULL : describe(lm);

    if (lm->hf->dir) TALLY_TRY(export_read_json(lm->hf->dir, "config.json", &json));
    json_object_del(json, "auto_map"); /* the code that it names is not copied */

    if (tally_pretrained_classifies(lm->hf))
        TALLY_TRY(export_classifier_files(lm, json, folder));
    else
        json_object_set_new(json, "tie_word_embeddings",
                            json_boolean(lm->hf->config.decoder.tied));
    json_object_set_new(json, "dtype", json_string(dtypes[type].torch));
    json_object_set_new(json, "torch_dtype", json_string(dtypes[type].torch));
    return export_json(folder, "config.json", json_incref(json));
}

/* Generation also stops at the end of a turn. */
static tally_status write_generation_config(const language_model *lm,
                                            const char *folder)
{
    static const char name[] = "generation_config.json";
    const tally_tokens *t = &lm->m->tokens;
    json_t *json = lm->hf->dir ? NULL : json_object();

    if (lm->hf->dir) TALLY_TRY(export_read_json(lm->hf->dir, name, &json));
    json_t *stops = json_array();

    for (size_t i = 0; i < t->stops; i++)
        json_array_append_new(stops, token_id(t->stop[i]));
    if (lm->chat.ends.end_of_turn != TALLY_NO_TOKEN &&
        !tally_token_stops(t, lm->chat.ends.end_of_turn))
        json_array_append_new(stops, token_id(lm->chat.ends.end_of_turn));
    if (json_array_size(stops) > 0) json_object_set(json, "eos_token_id", stops);
    if (t->bos != TALLY_NO_TOKEN)
        json_object_set_new(json, "bos_token_id", token_id(t->bos));
    json_decref(stops);
    return export_json(folder, name, json);
}

static bool is_output(const language_model *lm, size_t i)
{
    return tally_pretrained_classifies(lm->hf) &&
           i + TALLY_OUTPUT_TENSORS >= lm->hf->count;
}

static tally_pretrained_tensor tensor_at(const language_model *lm, size_t i)
{
    tally_pretrained_tensor t = lm->hf->tensors[i];

    if (is_output(lm, i)) t.shape[0] = lm->m->source.classes;
    return t;
}

/* The output layer of a regression gives the target in its own unit. */
static tensor_form form_at(const language_model *lm, size_t i, tally_stored_type type)
{
    const tally_column *target = &lm->m->table.target;
    tensor_form form = {type, lm->hf->tensors[i].transposed};

    if (!is_output(lm, i) || target->kind != TALLY_NUMBER) return form;
    form.factor = target->by;
    if (lm->hf->tensors[i].kind == TALLY_BIAS) form.shift = target->from / target->by;
    return form;
}

typedef struct entry {
    size_t shape[TALLY_DIMENSIONS_MOST];
    char counter[3 * TALLY_NAME_MOST];
} entry;

/* PyTorch's batch normalization also saves a count of batches, which comes first in the file. */
static tally_status write_tensors(const language_model *lm, tally_stored_type type,
                                  tally_file *f)
{
    const size_t count = lm->hf->count;
    TALLY_SCOPED tally_array *arrays = tally_allocate(2 * count, sizeof *arrays);
    TALLY_SCOPED entry *entries = tally_allocate(count, sizeof *entries);
    size_t counters = 0;

    if (!arrays || !entries)
        return TALLY_FAIL(MEMORY, "no memory to write %s", f->path);
    for (size_t i = 0; i < count; i++) {
        const tally_pretrained_tensor t = tensor_at(lm, i);
        const char *mean = strstr(t.published, ".running_mean");
        entry *e = &entries[i];

        arrays[i] = (tally_array){
            lm->hf->tensors[i].published, dtypes[type].safetensors,
            tally_pretrained_file_shape(&t, e->shape), e->shape,
            .bytes = tally_pretrained_values(&t) * tally_stored_size(type)};
        if (!mean) continue;
        snprintf(e->counter, sizeof e->counter, "%.*s.num_batches_tracked",
                 (int)(mean - t.published), t.published);
        arrays[count + counters++] =
            (tally_array){e->counter, "I64", .bytes = sizeof(int64_t)};
    }
    TALLY_TRY(tally_safetensors_write(f, arrays, count + counters,
                                      (const char *[]){"format", "pt", NULL}));
    for (size_t i = 0; i < counters; i++)
        TALLY_TRY(tally_file_write(f, &(int64_t){0}, sizeof(int64_t)));
    for (size_t i = 0; i < count; i++) {
        const tally_pretrained_tensor t = tensor_at(lm, i);

        TALLY_TRY(language_model_write(lm, &t, form_at(lm, i, type), f));
    }
    return tally_file_finish(f);
}

tally_status export_hugging_face(const language_model *lm, tally_stored_type type,
                                 const char *folder)
{
    __attribute__((cleanup(tally_file_close))) tally_file file = {0};
    char path[TALLY_PATH_MOST];

    TALLY_TRY(write_config(lm, type, folder));
    if (!tally_pretrained_classifies(lm->hf)) {
        TALLY_TRY(write_generation_config(lm, folder));
        TALLY_TRY(export_tokenizer(lm, folder));
    }
    TALLY_TRY(tally_path(path, "%s/model.safetensors", folder));
    TALLY_TRY(tally_file_create(&file, path));
    return write_tensors(lm, type, &file);
}
