/* tokenizer_files.c — the tokenizer and the chat templates in an exported folder.
 *
 * A tokenizer that came from a Hugging Face folder is copied.  Tally's own are written as a
 * tokenizer.json: bytes and BPE as GPT-2's byte-level BPE, characters as BPE without merges. */

#include "base/allocation.h"
#include "data/json.h"
#include "data/text/tokenizer/files.h"
#include "data/text/tokenizer/tokenizer.h"
#include "data/text/tokenizer/vocabulary.h"
#include "tools/export/language/language_model.h"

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

/* *text is NULL if there is no such file. */
static tally_status read_file(const char *folder, const char *name, char **text,
                              size_t *n)
{
    char path[TALLY_PATH_MOST];

    *text = NULL;
    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    return tally_file_exists(path) ? tally_file_read(path, FILE_BYTES_MOST, text, n)
                                   : TALLY_OK;
}

tally_status export_json(const char *folder, const char *name, json_t *json)
{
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
    size_t n;

    TALLY_TRY(read_file(folder, name, &text, &n));
    const size_t mark = text && strncmp(text, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;

    *json = text ? tally_json_parse(text + mark, n - mark, &error) : json_object();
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

static json_t *byte_level(void)
{
    return json_pack("{s:s, s:b, s:b, s:b}", "type", "ByteLevel", "add_prefix_space", 0,
                     "trim_offsets", 1, "use_regex", 1);
}

static tally_status describe_bytes(const tally_tokens *t, json_t **json)
{
    tally_vocabulary v = {0};
    tally_status status = tally_vocabulary_open(&v, t);

    if (!status) {
        json_t *vocabulary = json_object(), *merges = json_array();

        for (size_t i = 0; i < v.count; i++)
            json_object_set_new(vocabulary, v.token[i], json_integer((json_int_t)i));
        for (size_t i = 0; i < v.merges; i++)
            json_array_append_new(merges, json_string(v.merge[i]));
        *json = describe(byte_level(), byte_level(), vocabulary, merges);
    }
    tally_vocabulary_close(&v);
    return status;
}

static json_t *text_of(const tally_tokens *t, uint32_t token)
{
    const tally_passage text = tally_token_text(t, token);

    return text.n ? json_stringn(text.at, text.n) : NULL;
}

static tally_status describe_own(const tally_tokens *t, json_t **json)
{
    TALLY_TRY(t->kind == TALLY_BY_CHARACTERS ? describe_characters(t, json)
                                             : describe_bytes(t, json));
    for (uint32_t i = 0; i < t->count; i++) {
        const tally_token_type type = tally_token_type_of(t, i);

        if (type != TALLY_TOKEN_CONTROL && type != TALLY_TOKEN_USER) continue;
        json_array_append_new(
            json_object_get(*json, "added_tokens"),
            json_pack("{s:I, s:o, s:b, s:b, s:b, s:b, s:b}", "id", (json_int_t)i,
                      "content", text_of(t, i), "special", type == TALLY_TOKEN_CONTROL,
                      "single_word", 0, "lstrip", 0, "rstrip", 0, "normalized", 0));
    }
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
    char path[TALLY_PATH_MOST];
    json_auto_t *config = NULL;

    TALLY_TRY(tally_path(path, "%s/chat_template.json", folder));
    remove(path);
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

    TALLY_TRY(t->folder ? tally_tokenizer_files_copy(t->folder, folder)
                        : write_stored(t, folder));
    if (lm->chat.is_changed) TALLY_TRY(remove_old_templates(t, folder));
    json_object_foreach(lm->chat.templates, name, text)
    {
        TALLY_TRY(write_template(folder, name, text));
    }
    return TALLY_OK;
}
