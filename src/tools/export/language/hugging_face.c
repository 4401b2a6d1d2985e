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

static json_t *gpt2_config(const tally_decoder *d)
{
    return json_pack("{s:[s], s:I, s:I, s:I, s:I, s:I, s:f, s:s, s:f, s:f, s:f}",
                     "architectures", "GPT2LMHeadModel", "n_embd", (json_int_t)d->width,
                     "n_layer", (json_int_t)d->layers, "n_head", (json_int_t)d->heads,
                     "n_inner", (json_int_t)d->hidden, "n_positions",
                     (json_int_t)d->context, "layer_norm_epsilon", d->epsilon,
                     "activation_function", d->activation ? "gelu_new" : "gelu",
                     "attn_pdrop", 0.0, "embd_pdrop", d->dropout, "resid_pdrop",
                     d->dropout);
}

static json_t *rope_scaling(const tally_rope *r)
{
    if (r->scaling == TALLY_ROPE_UNSCALED) return json_null();
    if (r->scaling == TALLY_ROPE_LINEAR)
        return json_pack("{s:s, s:f}", "rope_type", "linear", "factor", r->factor);
    return json_pack("{s:s, s:f, s:f, s:f, s:I}", "rope_type", "llama3", "factor",
                     r->factor, "low_freq_factor", r->low, "high_freq_factor", r->high,
                     "original_max_position_embeddings", (json_int_t)r->context);
}

/* The keys are those of transformers 4, which version 5 reads too. */
static json_t *llama_config(const tally_pretrained_config *c)
{
    const tally_decoder *d = &c->decoder;
    json_t *class = json_sprintf("%c%sForCausalLM", c->model_type[0] - 'a' + 'A',
                                 c->model_type + 1);

    return json_pack(
        "{s:[o], s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:f, s:s, s:b, s:b, s:f, s:o, s:o, s:b, s:i}",
        "architectures", class, "hidden_size", (json_int_t)d->width,
        "intermediate_size", (json_int_t)d->hidden, "num_hidden_layers",
        (json_int_t)d->layers, "num_attention_heads", (json_int_t)d->heads,
        "num_key_value_heads", (json_int_t)d->kv_heads, "head_dim",
        (json_int_t)d->head_width, "max_position_embeddings", (json_int_t)d->context,
        "rms_norm_eps", d->epsilon, "hidden_act", "silu", "attention_bias", d->qkv_bias,
        "mlp_bias", d->ffn_bias, "rope_theta", d->rope.theta, "rope_scaling",
        rope_scaling(&d->rope), "sliding_window",
        d->windowed[0] ? json_integer((json_int_t)d->window) : json_null(),
        "use_sliding_window", d->windowed[0], "max_window_layers", 0);
}

static json_t *token_id(uint32_t token)
{
    return token == TALLY_NO_TOKEN ? json_null() : json_integer(token);
}

static json_t *describe(const language_model *lm)
{
    const tally_pretrained_config *c = &lm->hf->config;
    json_t *json = c->is_llama_family ? llama_config(c) : gpt2_config(&c->decoder);

    json_object_update_new(
        json, json_pack("{s:s, s:I, s:b, s:o, s:o}", "model_type", c->model_type,
                        "vocab_size", (json_int_t)c->decoder.vocabulary,
                        "tie_word_embeddings", c->decoder.tied, "bos_token_id",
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
    if (lm->end_of_turn != TALLY_NO_TOKEN && !tally_token_stops(t, lm->end_of_turn))
        json_array_append_new(stops, token_id(lm->end_of_turn));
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
