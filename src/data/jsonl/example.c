/* example.c — a JSON object as a text or a conversation.
 *
 *     {"messages": [{"role": "user", "content": "..."}, ...]}
 *     {"conversations": [{"from": "human", "value": "..."}, ...]}       ShareGPT
 *     {"prompt": "...", "completion": "..."}       or two lists of messages
 *     {"instruction": "...", "input": "...", "output": "..."}           Alpaca
 *     {"text": "..."}
 *
 * The first that fits is taken, and other keys are ignored.  Alpaca's prompts are those of
 * Taori et al., Stanford Alpaca, 2023. */

#include "data/jsonl/example.h"

#include "base/text.h"

#include <string.h>

static const char alpaca_with_input[] =
    "Below is an instruction that describes a task, paired with an input that provides "
    "further context. Write a response that appropriately completes the request.";

/* Tables that were saved as JSON have null for what a row lacks. */
static const json_t *get(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);

    return json_is_null(value) ? NULL : value;
}

/* A missing key gives {NULL, 0}. */
static tally_status get_text(const json_t *object, const char *key, bool required,
                             tally_passage *text)
{
    const json_t *value = get(object, key);

    *text = (tally_passage){json_string_value(value), json_string_length(value)};
    if (text->at || (!value && !required)) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "\"%s\" is %s", key,
                      value ? "not a string" : "missing or null");
}

static void add(tally_example *x, tally_message m)
{
    tally_strbuf_add(&x->messages, &m, sizeof m);
}

static tally_status reject(const json_t *object, const char *key, const char *what)
{
    const json_t *value = get(object, key);

    if (!json_array_size(value) && !json_object_size(value) &&
        !json_string_length(value))
        return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED, "\"%s\" is not supported: %s", key, what);
}

/* ---- conversations ---- */

static tally_status find_role(tally_passage name, tally_role *role)
{
    static const struct {
        const char *name;
        tally_role role;
    } roles[] = {
        {"system",    TALLY_ROLE_SYSTEM   },
        {"user",      TALLY_ROLE_USER     },
        {"assistant", TALLY_ROLE_ASSISTANT},
        {"human",     TALLY_ROLE_USER     },
        {"gpt",       TALLY_ROLE_ASSISTANT}
    };

    for (size_t i = 0; name.at && i < sizeof roles / sizeof *roles; i++) {
        *role = roles[i].role;
        if (strcmp(name.at, roles[i].name) == 0) return TALLY_OK;
    }
    return TALLY_FAIL(FORMAT,
                      "unknown role \"%.40s\"; expected system, user or assistant",
                      name.at ? name.at : "");
}

static tally_status add_message(tally_example *x, const json_t *json, bool is_context)
{
    const bool share_gpt = get(json, "from") != NULL;
    const json_t *weight = get(json, "weight"), *parts = get(json, "content");
    const double counts = json_is_number(weight)            ? json_number_value(weight)
                          : json_is_false(weight)           ? 0
                          : !weight || json_is_true(weight) ? 1
                                                            : -1;
    tally_message m = {.is_context = is_context || counts == 0};
    tally_passage role;

    if (counts != 0 && counts != 1)
        return TALLY_FAIL(UNSUPPORTED, "the \"weight\" of a message must be 0 or 1");
    TALLY_TRY(reject(json, "tool_calls", "chat formats are rendered without tools"));
    TALLY_TRY(get_text(json, share_gpt ? "from" : "role", true, &role));
    TALLY_TRY(find_role(role, &m.role));
    if (json_array_size(parts) == 1)
        TALLY_TRY(get_text(json_array_get(parts, 0), "text", true, &m.content));
    else
        TALLY_TRY(get_text(json, share_gpt ? "value" : "content", true, &m.content));
    TALLY_TRY(get_text(json, "reasoning_content", false, &m.reasoning));
    add(x, m);
    return TALLY_OK;
}

static tally_status add_messages(tally_example *x, const json_t *record,
                                 const char *key, bool is_context)
{
    const json_t *list = get(record, key);

    x->kind = TALLY_EXAMPLE_MESSAGES;
    if (!json_is_array(list))
        return TALLY_FAIL(FORMAT, "\"%s\" is not a list of messages", key);
    TALLY_TRY(reject(record, "tools", "chat formats are rendered without tools"));
    for (size_t i = 0; i < json_array_size(list); i++)
        TALLY_TRY(add_message(x, json_array_get(list, i), is_context));
    return TALLY_OK;
}

static tally_status add_system(tally_example *x, const json_t *record)
{
    tally_passage system;

    TALLY_TRY(get_text(record, "system", false, &system));
    if (system.n) add(x, (tally_message){TALLY_ROLE_SYSTEM, .content = system});
    return TALLY_OK;
}

/* The key "system" gives the system message of a list that has none. */
static tally_status read_conversation(tally_example *x, const json_t *record,
                                      const char *key)
{
    const json_t *first = json_array_get(get(record, key), 0);
    const char *role =
        json_string_value(get(first, get(first, "from") ? "from" : "role"));

    if (role && strcmp(role, "system") != 0) TALLY_TRY(add_system(x, record));
    return add_messages(x, record, key, false);
}

/* ---- one question and its answer ---- */

static tally_status read_completion(tally_example *x, const json_t *record)
{
    tally_passage prompt, completion;

    if (json_array_size(get(record, "prompt")) > 0) {
        TALLY_TRY(add_messages(x, record, "prompt", true));
        return add_messages(x, record, "completion", false);
    }
    x->kind = TALLY_EXAMPLE_COMPLETION;
    TALLY_TRY(get_text(record, "prompt", true, &prompt));
    TALLY_TRY(get_text(record, "completion", true, &completion));
    add(x, (tally_message){TALLY_ROLE_USER, .content = prompt});
    add(x, (tally_message){TALLY_ROLE_ASSISTANT, .content = completion});
    return TALLY_OK;
}

static tally_status read_alpaca(tally_example *x, const json_t *record,
                                bool alpaca_prompt)
{
    tally_passage instruction, input, output;

    x->kind = TALLY_EXAMPLE_ALPACA;
    TALLY_TRY(reject(record, "history", "write the turns as \"messages\""));
    TALLY_TRY(get_text(record, "instruction", true, &instruction));
    TALLY_TRY(get_text(record, "input", false, &input));
    TALLY_TRY(get_text(record, "output", true, &output));
    TALLY_TRY(add_system(x, record));
    x->instruction.n = 0;
    tally_strbuf_add(&x->instruction, instruction.at, instruction.n);
    if (input.n) {
        if (alpaca_prompt && x->messages.n == 0)
            add(x, (tally_message){TALLY_ROLE_SYSTEM,
                                   .content = tally_passage_of(alpaca_with_input)});
        tally_strbuf_add_text(&x->instruction,
                              alpaca_prompt ? "\n\n### Input:\n" : "\n\n");
        tally_strbuf_add(&x->instruction, input.at, input.n);
    }
    add(x, (tally_message){TALLY_ROLE_USER,
                           .content = tally_strbuf_text(&x->instruction)});
    add(x, (tally_message){TALLY_ROLE_ASSISTANT, .content = output});
    return tally_strbuf_status(&x->instruction);
}

/* ---- any example ---- */

static tally_status refuse_keys(json_t *record)
{
    char keys[128] = "";
    size_t used = 0;
    const char *key;
    json_t *value;

    json_object_foreach(record, key, value)
        tally_text_append(keys, sizeof keys, &used, "%s\"%.30s\"%s", used ? ", " : "",
                          key, json_is_null(value) ? " (null)" : "");
    return TALLY_FAIL(
        FORMAT,
        "expected the keys \"text\", \"prompt\" and \"completion\", \"messages\", or "
        "\"instruction\" and \"output\"; found %s",
        used ? keys : "none");
}

static tally_status read(tally_example *x, json_t *record, bool alpaca_prompt)
{
    tally_passage text;

    if (get(record, "messages")) return read_conversation(x, record, "messages");
    if (get(record, "conversations"))
        return read_conversation(x, record, "conversations");
    if (get(record, "prompt") && get(record, "completion"))
        return read_completion(x, record);
    if (get(record, "instruction") && get(record, "output"))
        return read_alpaca(x, record, alpaca_prompt);
    if (!get(record, "text")) return refuse_keys(record);
    x->kind = TALLY_EXAMPLE_TEXT;
    TALLY_TRY(get_text(record, "text", true, &text));
    add(x, (tally_message){TALLY_ROLE_USER, .content = text});
    return TALLY_OK;
}

tally_status tally_example_read(tally_example *x, json_t *record, bool alpaca_prompt)
{
    x->messages.n = 0;
    TALLY_TRY(read(x, record, alpaca_prompt));
    x->message = x->messages.at;
    x->count = x->messages.n / sizeof *x->message;
    return tally_strbuf_status(&x->messages);
}

void tally_example_close(tally_example *x)
{
    tally_strbuf_close(&x->messages);
    tally_strbuf_close(&x->instruction);
}
