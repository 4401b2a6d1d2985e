/* tokenizer_files.c — the tokenizer and the chat templates in an exported folder.
 *
 * A tokenizer that came from a Hugging Face folder is copied.  Tally's own are written as a
 * tokenizer.json: bytes and BPE as GPT-2's byte-level BPE, characters as BPE without merges. */

#include "base/allocation.h"
#include "data/io/decoder.h"
#include "data/json.h"
#include "data/text/chat/templates.h"
#include "data/text/tokenizer/classes.h"
#include "data/text/tokenizer/files.h"
#include "data/text/tokenizer/settings.h"
#include "data/text/tokenizer/tokenizer.h"
#include "data/text/tokenizer/vocabulary.h"
#include "tools/export/language/language_model.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

enum { FILE_BYTES_MOST = 256 << 20 };

static const char template_name[] = "chat_template.jinja",
                  config_name[] = "tokenizer_config.json";

/* ---- files ---- */

static tally_status write_file(const char *folder, const char *name, const char *text,
                               size_t n)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    return tally_file_replace(path, text, n);
}

/* transformers records where it has loaded a model, and does not need that.  Returns whether it did. */
static bool remove_paths(json_t *config)
{
    const size_t size = json_object_size(config);
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe(config, next, key, value)
    {
        if (json_is_string(value) && *json_string_value(value) == '/' &&
            fnmatch("*_@(path|file)", key, FNM_EXTMATCH) == 0)
            json_object_del(config, key);
    }
    return json_object_size(config) < size;
}

tally_status export_json(const char *folder, const char *name, json_t *json)
{
    remove_paths(json);
    TALLY_SCOPED char *text =
        json_dumps(json, JSON_INDENT(2) | JSON_REAL_PRECISION(15));

    json_decref(json);
    if (!text) return TALLY_FAIL(MEMORY, "no memory to write %s", name);
    return write_file(folder, name, text, strlen(text));
}

tally_status export_read_json(const char *folder, const char *name, json_t **json)
{
    json_error_t error = {0};
    TALLY_SCOPED char *text = NULL;
    char path[TALLY_PATH_MOST];
    size_t n;

    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    if (tally_file_exists(path))
        TALLY_TRY(tally_text_file_read(path, FILE_BYTES_MOST, &text, &n));
    *json = text ? tally_json_parse(text, n, &error) : json_object();
    if (*json) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s/%s:%d: %s", folder, name, error.line, error.text);
}

/* ---- Tally's own tokenizers ---- */

/* Takes all four references. */
static json_t *describe(json_t *pre_tokenizer, json_t *decoder, json_t *vocabulary,
                        json_t *merges)
{
    return json_pack("{s:s, s:[], s:o, s:o, s:{s:s, s:o, s:o}}", "version", "1.0",
                     "added_tokens", "pre_tokenizer", pre_tokenizer, "decoder", decoder,
                     "model", "type", "BPE", "vocab", vocabulary, "merges", merges);
}

static tally_status describe_characters(const tally_tokens *t, json_t **json)
{
    json_t *vocabulary = json_object();

    for (uint32_t i = 0; i < t->count; i++) {
        const tally_passage text = tally_token_text(t, i);

        if (json_object_setn_new(vocabulary, text.at, text.n, json_integer(i)) == 0)
            continue;
        json_decref(vocabulary);
        return TALLY_FAIL(
            UNSUPPORTED,
            "token %u is not UTF-8, which tokenizer.json needs; train with "
            "--data.tokens bytes",
            i);
    }
    *json = describe(json_null(), json_pack("{s:s}", "type", "Fuse"), vocabulary,
                     json_array());
    return TALLY_OK;
}

static json_t *byte_level(bool adds_space)
{
    return json_pack("{s:s, s:b, s:b, s:b}", "type", "ByteLevel", "add_prefix_space",
                     adds_space, "trim_offsets", 1, "use_regex", 1);
}

static tally_status describe_bytes(const tally_tokens *t, json_t **json)
{
    __attribute__((cleanup(tally_vocabulary_close))) tally_vocabulary v = {0};

    TALLY_TRY(tally_vocabulary_open(&v, t));
    json_t *vocabulary = json_object(), *merges = json_array();

    for (size_t i = 0; i < v.count; i++)
        json_object_set_new(vocabulary, v.token[i], json_integer((json_int_t)i));
    for (size_t i = 0; i < v.merges; i++)
        json_array_append_new(merges, json_string(v.merge[i]));
    *json = describe(byte_level(t->adds_space), byte_level(false), vocabulary, merges);
    return TALLY_OK;
}

static json_t *text_of(const tally_tokens *t, uint32_t token)
{
    const tally_passage text = tally_token_text(t, token);

    return text.n ? json_stringn(text.at, text.n) : NULL;
}

static void add_end(const tally_tokens *t, uint32_t token, const char *name,
                    json_t *items, json_t *special)
{
    json_array_append_new(
        items, json_pack("{s:{s:s, s:i}}", "SpecialToken", "id", name, "type_id", 0));
    json_object_set_new(special, name,
                        json_pack("{s:s, s:[I], s:[o]}", "id", name, "ids",
                                  (json_int_t)token, "tokens", text_of(t, token)));
}

/* The post-processor that puts BOS and EOS around each text. */
static json_t *describe_ends(const tally_tokens *t)
{
    json_t *single = NULL, *pair = json_array(), *special = json_object();

    for (int i = 0; i < 2; i++) {
        if (t->adds_bos) add_end(t, t->bos, "bos", pair, special);
        json_array_append_new(pair, json_pack("{s:{s:s, s:i}}", "Sequence", "id",
                                              i ? "B" : "A", "type_id", 0));
        if (t->adds_eos) add_end(t, t->eos, "eos", pair, special);
        if (i == 0) single = json_copy(pair);
    }
    return json_pack("{s:s, s:o, s:o, s:o}", "type", "TemplateProcessing", "single",
                     single, "pair", pair, "special_tokens", special);
}

static tally_status describe_own(const tally_tokens *t, json_t **json)
{
    TALLY_TRY(t->kind == TALLY_BY_CHARACTERS ? describe_characters(t, json)
                                             : describe_bytes(t, json));
    for (uint32_t i = 0; i < t->count; i++) {
        const tally_token_type type = tally_token_type_of(t, i);
        const unsigned flags = tally_tokenizer_flags(t->tokenizer, i);

        if (type != TALLY_TOKEN_CONTROL && type != TALLY_TOKEN_USER) continue;
        json_array_append_new(
            json_object_get(*json, "added_tokens"),
            json_pack("{s:I, s:o, s:b, s:b, s:b, s:b, s:b}", "id", (json_int_t)i,
                      "content", text_of(t, i), "special", type == TALLY_TOKEN_CONTROL,
                      "single_word", 0, "lstrip", (flags & TALLY_STRIPS_LEFT) != 0,
                      "rstrip", (flags & TALLY_STRIPS_RIGHT) != 0, "normalized",
                      (flags & TALLY_IS_NORMALIZED) != 0));
    }
    if (t->adds_bos || t->adds_eos)
        json_object_set_new(*json, "post_processor", describe_ends(t));
    return TALLY_OK;
}

/* A run may also store a whole tokenizer.json. */
static tally_status write_stored(const tally_tokens *t, const char *folder)
{
    json_t *json = t->tokenizer ? json_incref(t->tokenizer->definition) : NULL;

    if (!json) TALLY_TRY(describe_own(t, &json));
    TALLY_TRY(export_json(folder, "tokenizer.json", json));
    return export_json(folder, config_name,
                       json_pack("{s:s, s:b, s:o*, s:o*}", "tokenizer_class",
                                 "PreTrainedTokenizerFast",
                                 "clean_up_tokenization_spaces", 0, "bos_token",
                                 text_of(t, t->bos), "eos_token", text_of(t, t->eos)));
}

/* ---- the tokenizer of a folder ---- */

static tally_status remove_file(const char *folder, const char *name)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    remove(path);
    return TALLY_OK;
}

static tally_status remove_template(void *context, const char *name, const char *path)
{
    (void)context, (void)name;
    remove(path);
    return TALLY_OK;
}

/* Removes the templates and special tokens that the folder got after training. */
static tally_status remove_revisions(json_t *config, const json_t *recorded,
                                     const char *folder)
{
    static const char *const lists[] = {"additional_special_tokens",
                                        "extra_special_tokens"};
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe(config, next, key, value)
    {
        if (tally_is_token_key(key) && !json_is_boolean(value) &&
            !json_equal(value, json_object_get(recorded, key)))
            json_object_del(config, key);
    }
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        json_object_del(config, lists[i]);
        json_object_set(config, lists[i], json_object_get(recorded, lists[i]));
    }
    json_object_del(config, "chat_template");
    TALLY_TRY(remove_file(folder, "special_tokens_map.json"));
    TALLY_TRY(remove_file(folder, "chat_template.json"));
    TALLY_TRY(remove_file(folder, template_name));
    return tally_template_files_visit(folder, remove_template, NULL);
}

/* The files are copied unchanged, unless transformers would then give other tokens than training. */
static tally_status write_published(const tally_tokens *t, const char *folder)
{
    const char *class = tally_tokenizer_class_for_export(t);
    json_auto_t *config = NULL;

    TALLY_TRY(tally_tokenizer_files_copy(t->folder, folder));
    TALLY_TRY(export_read_json(folder, config_name, &config));
    if (t->tokenizer->is_revised)
        TALLY_TRY(remove_revisions(config, t->tokenizer->settings, folder));
    else if (strcmp(class, tally_json_text_at(config, "tokenizer_class")) == 0 &&
             !remove_paths(config))
        return TALLY_OK;
    json_object_set_new(config, "tokenizer_class", json_string(class));
    json_object_update_missing_new(config, tally_chat_special_tokens(t));
    return export_json(folder, config_name, json_incref(config));
}

/* ---- chat templates ---- */

static tally_status write_template(const char *folder, const char *name,
                                   const json_t *text)
{
    char below[TALLY_PATH_MOST], file[TALLY_PATH_MOST];

    if (strcmp(name, "default") == 0)
        return write_file(folder, template_name, json_string_value(text),
                          json_string_length(text));
    if (!*name || strchr(name, '/'))
        return TALLY_FAIL(
            FORMAT, "a chat template has the name \"%.60s\", which no file can have",
            name);
    TALLY_TRY(tally_path(below, "%s/" TALLY_TEMPLATE_FOLDER, folder));
    TALLY_TRY(tally_path(file, "%s.jinja", name));
    TALLY_TRY(tally_directory_make(below));
    return write_file(below, file, json_string_value(text), json_string_length(text));
}

/* llama.cpp's converter would prefer a template in these files to the run's.  An adapter's
 * templates come with its special tokens. */
static tally_status remove_old_templates(const tally_tokens *t, const char *folder)
{
    json_auto_t *config = NULL;

    TALLY_TRY(remove_file(folder, "chat_template.json"));
    TALLY_TRY(export_read_json(folder, config_name, &config));
    json_t *adopted = json_object_get(t->chat_settings, "adopted");

    if (!adopted && !json_object_get(config, "chat_template")) return TALLY_OK;
    json_object_update(config, adopted);
    json_object_del(config, "chat_template");
    return export_json(folder, config_name, json_incref(config));
}

tally_status export_tokenizer(const language_model *lm, const char *folder)
{
    const tally_tokens *t = &lm->m->tokens;
    const char *name;
    json_t *text;

    TALLY_TRY(t->folder ? write_published(t, folder) : write_stored(t, folder));
    if (lm->chat.is_changed) TALLY_TRY(remove_old_templates(t, folder));
    json_object_foreach(lm->chat.templates, name, text)
    {
        TALLY_TRY(write_template(folder, name, text));
    }
    return TALLY_OK;
}
