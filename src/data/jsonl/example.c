/* example.c — a JSON object as a text, a conversation or a preference pair.
 *
 *     {"chosen": ..., "rejected": ...}             after a prompt of any kind, or with it inside
 *     {"messages": [...]}, {"conversations": [...]}
 *     {"prompt": ..., "completion": ...}           strings, or lists of messages
 *     {"instruction": "...", "input": "...", "output": "..."}           Alpaca
 *     {"text": "..."}
 *
 * The first that fits is taken.  Alpaca's prompts are those of Taori et al., Stanford Alpaca,
 * 2023. */

#include "data/jsonl/example.h"

#include "data/jsonl/keys.h"

#include <string.h>

static const char alpaca_with_input[] =
    "Below is an instruction that describes a task, paired with an input that provides "
    "further context. Write a response that appropriately completes the request.";

static tally_message *message_at(const tally_example *x, size_t i)
{
    return (tally_message *)x->messages.list.at + i;
}

static size_t count_of(const tally_example *x)
{
    return x->messages.list.n / sizeof(tally_message);
}

/* ---- what belongs to the whole conversation ---- */

static const char *system_key(const json_t *record)
{
    return tally_key_get_filled(record, "system") ? "system" : "system_prompt";
}

/* first: the first message of a list, which may be the system message already; or NULL. */
static tally_status add_system(tally_example *x, const json_t *record, json_t *first)
{
    const char *key = system_key(record);
    tally_passage system;

    first = tally_messages_decode(&x->messages, first);
    if (tally_role_of(first) == TALLY_ROLE_SYSTEM) {
        json_t *own =
            tally_key_get(first, tally_key_get(first, "from") ? "value" : "content");

        return json_equal(own, json_object_get(record, key))
                   ? TALLY_OK
                   : tally_refuse_key(record, key,
                                      "the messages start with another one");
    }
    TALLY_TRY(tally_key_get_text(record, key, false, &system));
    if (system.n) tally_messages_add_text(&x->messages, TALLY_ROLE_SYSTEM, system);
    return TALLY_OK;
}

static tally_status read_variables(tally_example *x, const json_t *record)
{
    static const char *const keys[] = {"tools", "documents", "enable_thinking"};
    json_t *all = x->talk.variables = tally_messages_keep(&x->messages, json_object());
    json_t *more = tally_messages_decode(
        &x->messages, tally_key_get_filled(record, "chat_template_kwargs"));
    const char *key;
    json_t *value;

    for (size_t i = 0; i < 3; i++) {
        value =
            tally_messages_decode(&x->messages, tally_key_get_filled(record, keys[i]));
        if (value && (i < 2 ? !json_is_array(value) : !json_is_boolean(value)))
            return TALLY_FAIL(FORMAT, "\"%s\" is not a %s", keys[i],
                              i < 2 ? "list" : "Boolean");
        for (size_t k = 0; i == 0 && k < json_array_size(value); k++)
            json_array_set(
                value, k,
                tally_messages_decode(&x->messages, json_array_get(value, k)));
        if (json_array_size(value) || json_is_boolean(value))
            json_object_set(all, keys[i], value);
    }
    if (more && !json_is_object(more))
        return TALLY_FAIL(FORMAT, "\"chat_template_kwargs\" is not an object");
    json_object_foreach(more, key, value)
    {
        if (!json_is_null(value)) json_object_set(all, key, value);
    }
    return TALLY_OK;
}

/* ---- prompts and answers ---- */

/* Messages [first, end) of a list. */
static tally_status add_messages(tally_example *x, const json_t *list, size_t first,
                                 size_t end, bool is_context)
{
    x->kind = TALLY_EXAMPLE_MESSAGES;
    for (size_t i = first; i < end; i++)
        TALLY_TRY(
            tally_messages_add(&x->messages, json_array_get(list, i), is_context));
    return TALLY_OK;
}

static tally_status add_conversation(tally_example *x, const json_t *record,
                                     const char *key, bool is_context)
{
    const json_t *list =
        tally_messages_decode(&x->messages, tally_key_get(record, key));

    if (!json_is_array(list))
        return TALLY_FAIL(FORMAT, "\"%s\" is not a list of messages", key);
    if (json_array_size(list))
        TALLY_TRY(add_system(x, record, json_array_get(list, 0)));
    return add_messages(x, list, 0, json_array_size(list), is_context);
}

static tally_status add_prompt(tally_example *x, const json_t *record)
{
    static const char separate[] = "it is not a part of \"prompt\"";
    tally_passage prompt;

    if (json_is_array(tally_key_get(record, "prompt")))
        return add_conversation(x, record, "prompt", true);
    x->kind = TALLY_EXAMPLE_COMPLETION;
    TALLY_TRY(tally_key_get_text(record, "prompt", true, &prompt));
    for (size_t i = 0; i < 2; i++) {
        const char *key = i ? "context" : "input";
        const char *text = json_string_value(json_object_get(record, key));

        if (text && !strstr(prompt.at, text))
            TALLY_TRY(tally_refuse_key(record, key, separate));
    }
    const char *system = json_string_value(json_object_get(record, system_key(record)));

    if (!system || !strstr(prompt.at, system)) TALLY_TRY(add_system(x, record, NULL));
    tally_messages_add_text(&x->messages, TALLY_ROLE_USER, prompt);
    return TALLY_OK;
}

static tally_status add_instruction(tally_example *x, const json_t *record)
{
    TALLY_SCOPED_STRBUF both = {0};
    tally_passage text, input;

    x->kind = TALLY_EXAMPLE_ALPACA;
    TALLY_TRY(tally_key_get_text(record, "instruction", true, &text));
    TALLY_TRY(tally_key_get_text(record, "input", false, &input));
    TALLY_TRY(tally_refuse_key(record, "context",
                               "read it with --data.columns input=context"));
    TALLY_TRY(add_system(x, record, NULL));
    tally_strbuf_add(&both, text.at, text.n);
    if (input.n) {
        if (x->alpaca_prompt && count_of(x) == 0)
            tally_messages_add_text(&x->messages, TALLY_ROLE_SYSTEM,
                                    tally_passage_of(alpaca_with_input));
        tally_strbuf_add_text(&both, x->alpaca_prompt ? "\n\n### Input:\n" : "\n\n");
        tally_strbuf_add(&both, input.at, input.n);
    }
    TALLY_TRY(tally_strbuf_status(&both));
    text.n = both.n;
    text.at = json_string_value(
        tally_messages_keep(&x->messages, json_stringn(both.at, both.n)));
    tally_messages_add_text(&x->messages, TALLY_ROLE_USER, text);
    return TALLY_OK;
}

/* A string, a message or a list of them. */
static tally_status add_answer(tally_example *x, const json_t *record, const char *key)
{
    json_t *answer = tally_key_get(record, key);
    tally_passage text;

    if (json_is_array(answer))
        return add_messages(x, answer, 0, json_array_size(answer), false);
    if (json_is_object(answer)) {
        x->kind = TALLY_EXAMPLE_MESSAGES;
        return tally_messages_add(&x->messages, answer, false);
    }
    TALLY_TRY(tally_key_get_text(record, key, true, &text));
    tally_messages_add_text(&x->messages, TALLY_ROLE_ASSISTANT, text);
    return TALLY_OK;
}

/* ---- pairs ---- */

/* The prompt is the messages that both conversations start with. */
static tally_status read_whole_conversation(tally_example *x, const json_t *record,
                                            const char *key)
{
    const json_t *chosen = tally_key_get(record, "chosen"),
                 *rejected = tally_key_get(record, "rejected"),
                 *own = tally_key_get(record, key);
    size_t common = 0;

    while (common + 1 < json_array_size(chosen) &&
           common + 1 < json_array_size(rejected) &&
           json_equal(json_array_get(chosen, common), json_array_get(rejected, common)))
        common++;
    if (common == 0)
        return TALLY_FAIL(FORMAT,
                          "\"chosen\" and \"rejected\" do not start with the same "
                          "prompt, and there is no \"prompt\"");
    TALLY_TRY(add_system(x, record, json_array_get(own, 0)));
    TALLY_TRY(add_messages(x, own, 0, common, true));
    return add_messages(x, own, common, json_array_size(own), false);
}

/* The prompt is the characters that both texts start with, less a final space. */
static tally_status read_whole_text(tally_example *x, const json_t *record,
                                    const char *key)
{
    static const char *const prompts[] = {"question", "input", "query", "context"};
    tally_passage chosen, rejected, own;
    size_t n = 0;

    for (size_t i = 0; i < sizeof prompts / sizeof *prompts; i++)
        if (tally_key_get_filled(record, prompts[i]))
            return TALLY_FAIL(
                FORMAT, "the pair has no \"prompt\"; add --data.columns prompt=%s",
                prompts[i]);
    TALLY_TRY(tally_key_get_text(record, "chosen", true, &chosen));
    TALLY_TRY(tally_key_get_text(record, "rejected", true, &rejected));
    TALLY_TRY(tally_key_get_text(record, key, true, &own));
    while (n < chosen.n && n < rejected.n && chosen.at[n] == rejected.at[n])
        n++;
    while (n > 0 && (chosen.at[n] & 0xc0) == 0x80)
        n--;
    n -= n > 0 && chosen.at[n - 1] == ' ';
    x->kind = TALLY_EXAMPLE_COMPLETION;
    TALLY_TRY(add_system(x, record, NULL));
    tally_messages_add_text(&x->messages, TALLY_ROLE_USER, (tally_passage){own.at, n});
    tally_messages_add_text(&x->messages, TALLY_ROLE_ASSISTANT,
                            (tally_passage){own.at + n, own.n - n});
    return TALLY_OK;
}

static tally_status read_pair(tally_example *x, const json_t *record, const char *key)
{
    const json_t *chosen = tally_key_get(record, "chosen"),
                 *prompt = tally_key_get_filled(record, "prompt");
    json_t *first = json_array_get(chosen, 0);

    if (!chosen || !tally_key_get(record, "rejected"))
        return TALLY_FAIL(
            FORMAT,
            "a preference pair needs both \"chosen\" and \"rejected\"; to train "
            "on one as a chat, use --data.columns messages=%s",
            chosen ? "chosen" : "rejected");
    if (first &&
        tally_role_of(tally_messages_decode(&x->messages, first)) !=
            TALLY_ROLE_ASSISTANT &&
        (!json_is_array(prompt) || json_equal(first, json_array_get(prompt, 0))))
        return read_whole_conversation(x, record, key);
    if (prompt)
        TALLY_TRY(add_prompt(x, record));
    else if (tally_key_get_filled(record, "messages"))
        TALLY_TRY(add_conversation(x, record, "messages", true));
    else if (tally_key_get_filled(record, "conversations"))
        TALLY_TRY(add_conversation(x, record, "conversations", true));
    else if (tally_key_get(record, "instruction"))
        TALLY_TRY(add_instruction(x, record));
    else
        return first ? read_whole_conversation(x, record, key)
                     : read_whole_text(x, record, key);
    if (x->kind == TALLY_EXAMPLE_MESSAGES && count_of(x) > 0 &&
        message_at(x, count_of(x) - 1)->role == TALLY_ROLE_ASSISTANT)
        return TALLY_FAIL(FORMAT,
                          "the prompt of a preference pair ends with an answer");
    return add_answer(x, record, key);
}

bool tally_example_is_pair(const json_t *record)
{
    return tally_key_get_filled(record, "chosen") ||
           tally_key_get_filled(record, "rejected");
}

/* ---- any example ---- */

/* An answer beside a conversation that waits for one must not be lost. */
static tally_status read_conversation(tally_example *x, const json_t *record,
                                      const char *key)
{
    static const char *const answers[] = {"completion", "response", "output", "answer"};

    TALLY_TRY(add_conversation(x, record, key, false));
    if (count_of(x) == 0 ||
        message_at(x, count_of(x) - 1)->role == TALLY_ROLE_ASSISTANT)
        return TALLY_OK;
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++)
        if (tally_key_get_filled(record, answers[i]))
            return TALLY_FAIL(FORMAT,
                              "\"%s\" has the answer to \"%s\"; add --data.columns "
                              "prompt=%s+completion=%s",
                              answers[i], key, key, answers[i]);
    return TALLY_OK;
}

/* A CSV file has an empty cell for the messages of a row of another kind. */
static bool has_list(const json_t *record, const char *key)
{
    const json_t *value = tally_key_get(record, key);

    return value && !(json_is_string(value) && json_string_length(value) == 0);
}

static tally_status read_single(tally_example *x, json_t *record)
{
    char keys[TALLY_KEY_LIST_MAX];
    tally_passage text;

    if (has_list(record, "messages")) return read_conversation(x, record, "messages");
    if (has_list(record, "conversations"))
        return read_conversation(x, record, "conversations");
    if (tally_key_get(record, "prompt") && tally_key_get(record, "completion")) {
        TALLY_TRY(add_prompt(x, record));
        return add_answer(x, record, "completion");
    }
    if (tally_key_get(record, "instruction") && tally_key_get(record, "output")) {
        TALLY_TRY(add_instruction(x, record));
        return add_answer(x, record, "output");
    }
    if (!tally_key_get(record, "text"))
        return TALLY_FAIL(
            FORMAT,
            "expected the keys \"text\", \"prompt\" and \"completion\", \"messages\", "
            "\"instruction\" and \"output\", or \"chosen\" and \"rejected\"; found %s; map "
            "other names with --data.columns prompt=NAME+completion=NAME (a table of "
            "features needs --label, and CSV)",
            tally_keys_list(record, keys));
    x->kind = TALLY_EXAMPLE_TEXT;
    TALLY_TRY(tally_key_get_text(record, "text", true, &text));
    tally_messages_add_text(&x->messages, TALLY_ROLE_USER, text);
    return TALLY_OK;
}

tally_status tally_example_read(tally_example *x, json_t *record, const char *answer)
{
    tally_messages_clear(&x->messages);
    x->talk = (tally_conversation){0};
    TALLY_TRY(answer ? read_pair(x, record, answer) : read_single(x, record));
    const bool has_answer = x->kind != TALLY_EXAMPLE_TEXT;

    TALLY_TRY(tally_keys_check(record, has_answer));
    if (has_answer) TALLY_TRY(read_variables(x, record));
    x->talk.message = x->messages.list.at;
    x->talk.count = count_of(x);
    return tally_strbuf_status(&x->messages.list);
}
