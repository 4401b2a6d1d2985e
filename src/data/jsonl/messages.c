/* messages.c — collects the messages of an example.
 *
 *     {"role": "user", "content": "..."}     the content may be a list of text parts
 *     {"from": "human", "value": "..."}      ShareGPT
 *
 * A template gets a message in the first form, with all its other keys but the null ones. */

#include "data/jsonl/messages.h"

#include "data/json.h"
#include "data/jsonl/keys.h"

static const struct role_name {
    const char *name, *standard;
    tally_role role;
} roles[] = {
    {"system",        "system",    TALLY_ROLE_SYSTEM   },
    {"user",          "user",      TALLY_ROLE_USER     },
    {"assistant",     "assistant", TALLY_ROLE_ASSISTANT},
    {"human",         "user",      TALLY_ROLE_USER     },
    {"gpt",           "assistant", TALLY_ROLE_ASSISTANT},
    {"function_call", "assistant", TALLY_ROLE_ASSISTANT},
    {"tool",          "tool",      TALLY_ROLE_OTHER    },
    {"observation",   "tool",      TALLY_ROLE_OTHER    },
    {"ipython",       "ipython",   TALLY_ROLE_OTHER    },
    {"developer",     "developer", TALLY_ROLE_OTHER    }
};

void tally_messages_clear(tally_messages *m)
{
    m->list.n = 0;
    json_array_clear(m->kept);
}

void tally_messages_close(tally_messages *m)
{
    tally_strbuf_close(&m->list);
    json_decref(m->kept);
    m->kept = NULL;
}

json_t *tally_messages_keep(tally_messages *m, json_t *value)
{
    if (!m->kept) m->kept = json_array();
    if (json_array_append_new(m->kept, value) == 0) return value;
    m->list.failed = true;
    return NULL;
}

json_t *tally_messages_decode(tally_messages *m, json_t *value)
{
    json_error_t error;
    json_t *decoded = json_is_string(value)
                          ? tally_json_parse(json_string_value(value),
                                             json_string_length(value), &error)
                          : NULL;

    return decoded ? tally_messages_keep(m, decoded) : value;
}

void tally_messages_add_text(tally_messages *m, tally_role role, tally_passage text)
{
    tally_strbuf_add(&m->list, &(tally_message){role, .content = text},
                     sizeof(tally_message));
}

/* ---- the keys of a message ---- */

static const char *role_key(const json_t *message)
{
    return tally_key_get(message, "from") ? "from" : "role";
}

static const struct role_name *find_role(const json_t *message)
{
    const char *name = tally_json_text_at(message, role_key(message));

    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++)
        if (strcmp(name, roles[i].name) == 0) return &roles[i];
    return NULL;
}

tally_role tally_role_of(const json_t *message)
{
    const struct role_name *role = find_role(message);

    return role ? role->role : TALLY_ROLE_OTHER;
}

/* The keys by which trainers take a message out of the loss. */
static tally_status read_mask(const json_t *json, tally_message *to)
{
    static const char *const keys[] = {"weight", "train",          "training",
                                       "loss",   "step_loss_mask", "masked"};

    enum { KEYS = sizeof keys / sizeof *keys };

    for (size_t i = 0; i < KEYS; i++) {
        const json_t *value = tally_key_get(json, keys[i]);
        const double x = json_is_number(value)    ? json_number_value(value)
                         : json_is_boolean(value) ? json_is_true(value)
                                                  : -1;

        if (!value) continue;
        if (x != 0 && x != 1)
            return TALLY_FAIL(UNSUPPORTED, "the \"%s\" of a message must be 0 or 1",
                              keys[i]);
        const bool counts = (x == 1) != (i == KEYS - 1);

        if (counts && i > 0 && to->role != TALLY_ROLE_ASSISTANT)
            return TALLY_FAIL(
                UNSUPPORTED,
                "the \"%s\" of a message asks for a loss on what is no answer; "
                "remove it, and use --data.mask all",
                keys[i]);
        to->is_context |= !counts;
    }
    return TALLY_OK;
}

static tally_status refuse_keys(const json_t *json)
{
    static const char *const keys[] = {"function_call", "train_detail",
                                       "training_detail", "images", "audio"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (tally_key_get_filled(json, keys[i]))
            return TALLY_FAIL(UNSUPPORTED, "the \"%s\" of a message is not supported%s",
                              keys[i], i ? "" : "; write it as \"tool_calls\"");
    return TALLY_OK;
}

static tally_status read_parts(tally_messages *m, const json_t *parts,
                               tally_passage *text)
{
    TALLY_SCOPED_STRBUF joined = {0};

    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *part = json_array_get(parts, i);
        const char *type = tally_json_text_at(part, "type");

        if (*type && strcmp(type, "text") != 0 && !tally_key_get(part, "text"))
            return TALLY_FAIL(UNSUPPORTED,
                              "a message has a part of type \"%.30s\", expected text",
                              type);
        TALLY_TRY(tally_key_get_text(part, "text", true, text));
        tally_strbuf_add(&joined, text->at, text->n);
    }
    TALLY_TRY(tally_strbuf_status(&joined));
    *text = tally_strbuf_text(&joined);
    text->at =
        json_string_value(tally_messages_keep(m, json_stringn(text->at, text->n)));
    return tally_strbuf_status(&m->list);
}

/* A tool may answer with any JSON, and a call of one needs no content. */
static tally_status read_content(tally_messages *m, const json_t *json, const char *key,
                                 tally_message *to)
{
    const json_t *content = tally_key_get(json, key);

    if (to->role == TALLY_ROLE_OTHER && content && !json_is_string(content))
        return TALLY_OK;
    if (json_is_array(content)) return read_parts(m, content, &to->content);
    return tally_key_get_text(json, key, !json_object_get(to->json, "tool_calls"),
                              &to->content);
}

/* ShareGPT's value of a function_call is one call, or a list of them, as JSON. */
static tally_status read_function_call(tally_messages *m, json_t *json)
{
    json_t *value = tally_messages_decode(m, json_object_get(json, "content"));
    json_auto_t *calls = json_array();

    for (size_t i = 0; i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
        json_t *call = json_is_array(value) ? json_array_get(value, i) : value;

        if (!*tally_json_text_at(call, "name"))
            return TALLY_FAIL(FORMAT, "a function_call is not JSON with a \"name\"");
        json_array_append_new(
            calls, json_pack("{s:s, s:O}", "type", "function", "function", call));
    }
    json_object_set(json, "tool_calls", calls);
    json_object_set_new(json, "content", json_string(""));
    return TALLY_OK;
}

static tally_status normalize(tally_messages *m, json_t *json,
                              const struct role_name *role, const char *content,
                              json_t **to)
{
    json_t *calls = tally_messages_decode(m, tally_key_get_filled(json, "tool_calls"));
    const char *key;
    json_t *value;

    *to = tally_messages_keep(m, json_pack("{s:s}", "role", role->standard));
    TALLY_TRY(tally_strbuf_status(&m->list));
    json_object_foreach(json, key, value)
    {
        if (!json_is_null(value) && strcmp(key, role_key(json)) != 0 &&
            strcmp(key, "role") != 0 && strcmp(key, "tool_calls") != 0)
            json_object_set(*to, strcmp(key, content) == 0 ? "content" : key, value);
    }
    if (calls && !json_is_array(calls))
        return TALLY_FAIL(FORMAT, "\"tool_calls\" is not a list");
    if (calls) json_object_set(*to, "tool_calls", calls);
    return strcmp(role->name, "function_call") == 0 ? read_function_call(m, *to)
                                                    : TALLY_OK;
}

tally_status tally_messages_add(tally_messages *m, json_t *message, bool is_context)
{
    static const char *const reasoning[] = {"reasoning_content", "thinking",
                                            "reasoning"};
    json_t *json = tally_messages_decode(m, message);
    const struct role_name *role = find_role(json);
    const char *content = tally_key_get(json, "from") ? "value" : "content";
    tally_passage name;

    TALLY_TRY(tally_key_get_text(json, role_key(json), true, &name));
    if (!role)
        return TALLY_FAIL(
            FORMAT, "unknown role \"%.40s\"; expected system, user, assistant or tool",
            name.at);
    tally_message to = {role->role, is_context};

    TALLY_TRY(read_mask(json, &to));
    TALLY_TRY(refuse_keys(json));
    TALLY_TRY(normalize(m, json, role, content, &to.json));
    TALLY_TRY(read_content(m, json, content, &to));
    for (size_t i = 0; i < 3 && !to.reasoning.at; i++)
        TALLY_TRY(tally_key_get_text(json, reasoning[i], false, &to.reasoning));
    tally_strbuf_add(&m->list, &to, sizeof to);
    return TALLY_OK;
}
