/* settings.c — what the other files of a model's folder say about its tokenizer.
 *
 * The rules are those of transformers 5: tokenizer.json decides whether a text starts
 * with BOS, and files of templates replace all those in tokenizer_config.json. */

#include "data/text/tokenizer/settings.h"

#include "base/allocation.h"
#include "base/file.h"
#include "data/json.h"
#include "data/text/alphabet.h"
#include "data/text/tokenizer/files.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdlib.h>
#include <string.h>

static const size_t file_most = (size_t)16 << 20;

/* ---- the files ---- */

/* *text <- a file of the folder, which the caller frees, or NULL if there is none. */
static tally_status read_optional(const char *folder, const char *name, char **text,
                                  size_t *n)
{
    char path[TALLY_PATH_MOST];

    *text = NULL;
    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    return tally_file_exists(path) ? tally_file_read(path, file_most, text, n)
                                   : TALLY_OK;
}

bool tally_is_token_key(const char *key)
{
    const char *last = strrchr(key, '_');

    return last && strcmp(last, "_token") == 0;
}

/* The last key "*_token" stands for all special tokens.  Integers are read as reals, since model_max_length is often 1e30 written out. */
static tally_status take_keys(json_t *settings, const char *folder, const char *name,
                              const char *const *keys)
{
    json_error_t error;
    TALLY_SCOPED char *text = NULL;
    size_t n;

    TALLY_TRY(read_optional(folder, name, &text, &n));
    if (!text) return TALLY_OK;
    const size_t skip = strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    json_auto_t *file =
        json_loadb(text + skip, n - skip, JSON_DECODE_INT_AS_REAL, &error);

    if (!file)
        return TALLY_FAIL(FORMAT, "%s/%s:%d: invalid JSON: %s", folder, name,
                          error.line, error.text);
    json_t *ids = json_object_get(file, "eos_token_id");
    json_t *all = json_object_get(settings, "eos_token_id"), *value;
    const char *key;

    if (json_is_number(ids)) json_array_append(all, ids);
    json_array_extend(all, ids);
    for (; *keys && **keys != '*'; keys++)
        if (json_object_get(file, *keys))
            json_object_set(settings, *keys, json_object_get(file, *keys));
    json_object_foreach(file, key, value)
    {
        if (*keys && tally_is_token_key(key)) json_object_set(settings, key, value);
    }
    return TALLY_OK;
}

static tally_status add_template(void *list, const char *name, const char *path)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    TALLY_TRY(tally_file_read(path, file_most, &text, &n));
    if (json_array_append_new(list,
                              json_pack("{s:s, s:s}", "name", name, "template", text)))
        return TALLY_FAIL(FORMAT, "%s is not UTF-8", path);
    return TALLY_OK;
}

static tally_status take_template_files(json_t *settings, const char *folder)
{
    char path[TALLY_PATH_MOST];
    json_auto_t *list = json_array();

    TALLY_TRY(tally_path(path, "%s/chat_template.jinja", folder));
    if (tally_file_exists(path)) TALLY_TRY(add_template(list, "default", path));
    const size_t defaults = json_array_size(list);

    TALLY_TRY(tally_template_files_visit(folder, add_template, list));
    if (json_array_size(list) > defaults)
        json_object_set(settings, "chat_template", list);
    else if (defaults)
        json_object_set(settings, "chat_template",
                        json_object_get(json_array_get(list, 0), "template"));
    return TALLY_OK;
}

tally_status tally_tokenizer_settings_read(json_t **settings, const char *folder)
{
    static const char *const of_tokenizer[] = {"tokenizer_class",
                                               "legacy",
                                               "add_prefix_space",
                                               "additional_special_tokens",
                                               "extra_special_tokens",
                                               "added_tokens_decoder",
                                               "chat_template",
                                               "do_lower_case",
                                               "strip_accents",
                                               "tokenize_chinese_chars",
                                               "*_token"};
    static const char *const of_map[] = {"*_token"};
    static const char *const of_model[] = {"model_type", "vocab_size", "bos_token_id",
                                           NULL};

    *settings = json_pack("{s:[]}", "eos_token_id");
    if (!*settings) return TALLY_FAIL(MEMORY, "no memory to read %s", folder);
    TALLY_TRY(take_keys(*settings, folder, "special_tokens_map.json", of_map));
    TALLY_TRY(take_keys(*settings, folder, "tokenizer_config.json", of_tokenizer));
    TALLY_TRY(take_keys(*settings, folder, "config.json", of_model));
    TALLY_TRY(
        take_keys(*settings, folder, "generation_config.json", (const char *[]){NULL}));
    return take_template_files(*settings, folder);
}

const char *tally_tokenizer_settings_metaspace(const json_t *settings)
{
    static const char llama[] = "LlamaTokenizer";
    const char *type = tally_json_text_at(settings, "model_type");

    if (strncmp(tally_json_text_at(settings, "tokenizer_class"), llama,
                sizeof llama - 1) != 0 ||
        (*type && strcmp(type, "llama") != 0))
        return NULL;
    if (json_is_false(json_object_get(settings, "add_prefix_space"))) return "never";
    return json_is_true(json_object_get(settings, "legacy")) ? "always" : "first";
}

/* ---- special tokens ---- */

/* Gives GPT-2's files and learned merges the steps that they imply. */
static tally_status add_tokenizer(tally_tokens *t)
{
    tally_tokenizer *k = t->tokenizer = calloc(1, sizeof *k);
    TALLY_SCOPED_STRBUF word = {0};

    if (!k) return TALLY_FAIL(MEMORY, "no memory for a tokenizer");
    k->steps.byte_level = true;
    TALLY_TRY(tally_steps_add(&k->steps, TALLY_STEP_GPT2, "", ""));
    for (uint32_t i = 0; i < t->count; i++)
        TALLY_TRY(tally_lexicon_set(
            &k->spellings, tally_alphabet_write(tally_token_text(t, i), &word), i));
    return tally_strbuf_status(&word);
}

/* *id <- the token that JSON names, as a string or an object; it is made an added token,
 * and a new one if necessary.  *id stays if JSON names none. */
static tally_status add_special(tally_tokens *t, const json_t *json, uint32_t *id)
{
    const char *word = json_is_string(json) ? json_string_value(json)
                                            : tally_json_text_at(json, "content");
    unsigned flags = TALLY_IS_SPECIAL;

    if (!*word) return TALLY_OK;
    *id = tally_tokens_find(t, word);
    if (tally_tokenizer_flags(t->tokenizer, *id) & TALLY_IS_ADDED) return TALLY_OK;
    if (json_object_get(json, "special")) TALLY_TRY(tally_added_flags(json, &flags));
    if (*id == TALLY_NO_TOKEN) {
        *id = (uint32_t)t->count;
        TALLY_TRY(tally_tokens_add(t, word, strlen(word)));
    }
    return tally_tokenizer_add(t->tokenizer, tally_passage_of(word), *id, flags);
}

static tally_status add_listed(tally_tokens *t, json_t *settings)
{
    static const char *const lists[] = {"additional_special_tokens",
                                        "extra_special_tokens"};
    const char *key;
    json_t *added;
    uint32_t id = 0;

    json_object_foreach(json_object_get(settings, "added_tokens_decoder"), key, added)
    {
        const size_t before = t->count;

        TALLY_TRY(add_special(t, added, &id));
        if (t->count > before && strtoull(key, NULL, 10) != id)
            return TALLY_FAIL(
                FORMAT,
                "tokenizer_config.json: added token %.20s does not follow the "
                "%zu tokens of the vocabulary",
                key, before);
    }
    for (size_t k = 0; k < 2; k++) {
        const json_t *list = json_object_get(settings, lists[k]);

        for (size_t i = 0; i < json_array_size(list); i++)
            TALLY_TRY(add_special(t, json_array_get(list, i), &id));
    }
    return TALLY_OK;
}

static uint32_t id_of(const tally_tokens *t, const json_t *number)
{
    const double id = json_is_number(number) ? json_number_value(number) : -1;

    return id >= 0 && id < (double)t->count ? (uint32_t)id : TALLY_NO_TOKEN;
}

static void add_stop(tally_tokens *t, uint32_t id)
{
    if (id != TALLY_NO_TOKEN && t->stops < TALLY_STOPS_MOST &&
        !tally_token_stops(t, id))
        t->stop[t->stops++] = id;
}

static tally_status find_ends(tally_tokens *t, const json_t *settings)
{
    static const char *const usual[] = {"<|endoftext|>", "</s>", "<|end_of_text|>"};
    const json_t *stops = json_object_get(settings, "eos_token_id");
    uint32_t bos = id_of(t, json_object_get(settings, "bos_token_id"));
    uint32_t eos = id_of(t, json_array_get(stops, 0));

    if (json_is_null(json_object_get(settings, "bos_token"))) bos = TALLY_NO_TOKEN;
    TALLY_TRY(add_special(t, json_object_get(settings, "bos_token"), &bos));
    TALLY_TRY(add_special(t, json_object_get(settings, "eos_token"), &eos));
    if (!t->adds_bos) t->bos = bos;
    if (!t->adds_eos) t->eos = eos;
    for (size_t i = 0; t->eos == TALLY_NO_TOKEN && i < sizeof usual / sizeof *usual;
         i++)
        t->eos = tally_tokens_find(t, usual[i]);
    if (!t->tokenizer->is_published)
        t->adds_bos = bos != TALLY_NO_TOKEN &&
                      json_is_true(json_object_get(settings, "add_bos_token"));
    add_stop(t, t->eos);
    for (size_t i = 0; i < json_array_size(stops); i++)
        add_stop(t, id_of(t, json_array_get(stops, i)));
    return TALLY_OK;
}

tally_status tally_tokenizer_settings_apply(tally_tokens *t, json_t *settings)
{
    const double size = json_number_value(json_object_get(settings, "vocab_size"));

    if (!t->tokenizer) TALLY_TRY(add_tokenizer(t));
    if (size < 0 || size > TALLY_TOKENS_MOST)
        return TALLY_FAIL(FORMAT, "config.json: vocab_size is %g, expected at most %d",
                          size, TALLY_TOKENS_MOST);
    t->model_vocabulary = (size_t)size;
    t->tokenizer->settings = json_incref(settings);
    TALLY_TRY(add_listed(t, settings));
    return find_ends(t, settings);
}
