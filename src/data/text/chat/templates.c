/* templates.c — the chat templates of a model, and the values that they are given. */

#include "data/text/chat/templates.h"

#include "base/allocation.h"
#include "data/json.h"
#include "data/text/tokenizer/settings.h"
#include "data/text/tokenizer/tokenizer.h"

#include <strings.h>

static json_t *own_settings(const tally_tokens *t)
{
    return t->tokenizer ? t->tokenizer->settings : NULL;
}

/* "chat_template" is one text, or a list of named ones. */
static json_t *templates_in(const json_t *settings)
{
    const json_t *list = json_object_get(settings, "chat_template");
    json_t *templates = json_object();

    if (json_string_length(list))
        json_object_set_new(templates, "default", json_deep_copy(list));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        json_t *text = json_object_get(entry, "template");

        if (json_string_length(text))
            json_object_set(templates, tally_json_text_at(entry, "name"), text);
    }
    return templates;
}

json_t *tally_chat_templates_of(const tally_tokens *t)
{
    const json_t *adopted = json_object_get(t->chat_settings, "adopted");

    return templates_in(adopted ? adopted : own_settings(t));
}

/* ---- special tokens ---- */

static void add_special_tokens(json_t *to, json_t *settings)
{
    const char *key;
    json_t *value;

    json_object_foreach(settings, key, value)
    {
        json_t *text =
            json_is_object(value) ? json_object_get(value, "content") : value;

        if (!tally_is_token_key(key)) continue;
        if (json_is_string(text))
            json_object_set(to, key, text);
        else if (json_is_null(value))
            json_object_del(to, key);
    }
}

static void add_default(json_t *to, const char *key, const tally_tokens *t,
                        uint32_t token)
{
    const tally_passage text = tally_token_text(t, token);

    if (text.n) json_object_set_new(to, key, json_stringn(text.at, text.n));
}

/* Tokenizer classes have defaults for BOS and EOS, except the generic ones; Qwen's has no BOS. */
json_t *tally_chat_special_tokens(const tally_tokens *t)
{
    json_t *settings = own_settings(t), *tokens = json_object();
    const char *class = tally_json_text_at(settings, "tokenizer_class");

    if (!strstr(class, "PreTrained") && !strstr(class, "Backend")) {
        if (!strstr(class, "Qwen")) add_default(tokens, "bos_token", t, t->bos);
        add_default(tokens, "eos_token", t, t->eos);
        add_default(tokens, "unk_token", t, t->unknown);
    }
    add_special_tokens(tokens, settings);
    add_special_tokens(tokens, json_object_get(settings, "extra_special_tokens"));
    add_special_tokens(tokens, json_object_get(t->chat_settings, "adopted"));
    return tokens;
}

/* ---- what a run records ---- */

tally_status tally_chat_record(tally_tokens *t, const char *key, json_t *value)
{
    if (!t->chat_settings) t->chat_settings = json_object();
    if (json_object_set_new(t->chat_settings, key, value) == 0) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "cannot record the chat's %s, which must be UTF-8", key);
}

tally_status tally_chat_adopt(tally_tokens *t, const char *folder)
{
    json_auto_t *settings = NULL;

    TALLY_TRY(tally_tokenizer_settings_read(&settings, folder));
    json_auto_t *templates = templates_in(settings);

    if (json_object_size(templates) == 0) return TALLY_OK;
    json_t *adopted =
        json_pack("{s:O}", "chat_template", json_object_get(settings, "chat_template"));

    add_special_tokens(adopted, settings);
    return tally_chat_record(t, "adopted", adopted);
}

/* ---- arguments ---- */

/* JSON, a Boolean of Python, or else a string. */
static json_t *parse_value(const char *text)
{
    json_t *value = json_loads(text, JSON_DECODE_ANY, NULL);

    if (value) return value;
    if (strcasecmp(text, "true") == 0) return json_true();
    return strcasecmp(text, "false") == 0 ? json_false() : json_string(text);
}

static tally_status parse_pairs(json_t *to, const char *text)
{
    TALLY_SCOPED_ARENA arena = {0};
    char *copy = tally_arena_adopt(&arena, strdup(text));

    if (!copy) return TALLY_FAIL(MEMORY, "no memory for template arguments");
    for (char *rest = copy, *pair; (pair = strsep(&rest, "+"));) {
        char *value = strchr(pair, '=');

        if (value) *value++ = '\0';
        if (!value || !*pair || json_object_set_new(to, pair, parse_value(value)) != 0)
            return TALLY_FAIL(
                OPTION,
                "the template arguments \"%.200s\" are neither NAME=VALUE, "
                "joined by +, nor a JSON object",
                text);
    }
    return TALLY_OK;
}

tally_status tally_chat_parse_arguments(json_t **arguments, const char *text)
{
    static const char *const reserved[] = {"messages", "add_generation_prompt"};

    *arguments = text && *text == '{' ? json_loads(text, 0, NULL) : json_object();
    if (!*arguments)
        return TALLY_FAIL(OPTION, "the template arguments %.200s are invalid JSON",
                          text);
    if (text && *text != '{') TALLY_TRY(parse_pairs(*arguments, text));
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        if (json_object_get(*arguments, reserved[i]))
            return TALLY_FAIL(OPTION, "%s cannot be a template argument", reserved[i]);
    return TALLY_OK;
}

tally_status tally_chat_add_arguments(tally_tokens *t, json_t *arguments)
{
    json_t *recorded = json_object_get(t->chat_settings, "arguments");

    if (json_object_size(arguments) == 0) return TALLY_OK;
    if (!recorded) return tally_chat_record(t, "arguments", json_copy(arguments));
    if (json_object_update(recorded, arguments) == 0) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for template arguments");
}
