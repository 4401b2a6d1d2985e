/* hugging_face.c — a language model as a folder that transformers loads; an adapter is merged.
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
    json_t *json = lm->hf->dir ? NULL : describe(lm);

    if (lm->hf->dir) TALLY_TRY(export_read_json(lm->hf->dir, "config.json", &json));
    json_object_del(json, "auto_map"); /* the code that it names is not copied */
    json_object_set_new(json, "tie_word_embeddings",
                        json_boolean(lm->hf->config.decoder.tied));
    json_object_set_new(json, "dtype", json_string(dtypes[type].torch));
    json_object_set_new(json, "torch_dtype", json_string(dtypes[type].torch));
    return export_json(folder, "config.json", json);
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

static tally_status write_tensors(const language_model *lm, tally_stored_type type,
                                  tally_file *f)
{
    const tally_pretrained_tensor *t = lm->hf->tensors;
    TALLY_SCOPED tally_array *arrays = tally_allocate(lm->hf->count, sizeof *arrays);
    TALLY_SCOPED size_t(*shapes)[2] = tally_allocate(lm->hf->count, sizeof *shapes);

    if (!arrays || !shapes) return TALLY_FAIL(MEMORY, "no memory to write %s", f->path);
    for (size_t i = 0; i < lm->hf->count; i++) {
        shapes[i][0] = t[i].shape[t[i].transposed];
        shapes[i][1] = t[i].shape[!t[i].transposed];
        arrays[i] = (tally_array){
            t[i].published, dtypes[type].safetensors, t[i].dimensions, shapes[i],
            .bytes = tensor_values(&t[i]) * tally_stored_size(type)};
    }
    TALLY_TRY(tally_safetensors_write(f, arrays, lm->hf->count,
                                      (const char *[]){"format", "pt", NULL}));
    for (size_t i = 0; i < lm->hf->count; i++)
        TALLY_TRY(
            language_model_write(lm, &t[i], (tensor_form){type, t[i].transposed}, f));
    return tally_file_finish(f);
}

static tally_status write_weights(const language_model *lm, tally_stored_type type,
                                  const char *folder)
{
    char path[TALLY_PATH_MOST];
    tally_file file = {0};

    TALLY_TRY(tally_path(path, "%s/model.safetensors", folder));
    tally_status status = tally_file_create(&file, path);

    if (!status) status = write_tensors(lm, type, &file);
    tally_file_close(&file);
    return status;
}

tally_status export_hugging_face(const language_model *lm, tally_stored_type type,
                                 const char *folder)
{
    TALLY_TRY(write_config(lm, type, folder));
    TALLY_TRY(write_generation_config(lm, folder));
    TALLY_TRY(export_tokenizer(lm, folder));
    return write_weights(lm, type, folder);
}
