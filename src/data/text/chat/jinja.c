/* jinja.c — runs a chat template in Jinja2 (python/chat.py), and tokenizes its text.
 *
 * The text is tokenized from one added token to the next, which gives the same tokens as the
 * whole text.  A token is counted if it overlaps a counted piece of the text. */

#include "data/text/chat/jinja.h"

#include "data/python/python.h"
#include "data/sequences.h"
#include "data/text/chat/templates.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdlib.h>
#include <string.h>

/* ---- the request ---- */

static json_t *list_stops(const tally_tokens *t)
{
    json_t *stops = json_array();

    for (size_t i = 0; i < t->stops; i++) {
        const tally_passage text = tally_token_text(t, t->stop[i]);

        if (text.n) json_array_append_new(stops, json_stringn(text.at, text.n));
    }
    return stops;
}

static tally_status start(tally_chat *c)
{
    json_auto_t *reply = NULL;

    if (!c->python) c->python = calloc(1, sizeof *c->python);
    if (!c->python) return TALLY_FAIL(MEMORY, "no memory to start Python");
    if (c->python->script) return TALLY_OK;
    TALLY_TRY(tally_python_open(c->python, &tally_script_chat, "the chat template"));
    json_t *variables = tally_chat_special_tokens(c->tokens);

    json_object_update(variables, c->arguments);
    return tally_python_call(
        c->python,
        json_pack("{s:O, s:o, s:o, s:O*}", "templates", c->templates, "variables",
                  variables, "stops", list_stops(c->tokens), "decodes_calls",
                  json_object_get(c->tokens->chat_settings, "decodes_calls")),
        &reply);
}

static json_t *message_to_json(const tally_message *m)
{
    static const char *const roles[] = {"system", "user", "assistant"};

    if (m->json) return json_incref(m->json);
    return json_pack("{s:s, s:s%}", "role", roles[m->role], "content",
                     m->content.at ? m->content.at : "", m->content.n);
}

/* NULL if a message is not UTF-8. */
static json_t *make_request(const tally_chat *c, tally_conversation talk,
                            bool is_prompt)
{
    static const char *const masks[] = {"answer", "turn", "all"};
    json_auto_t *messages = json_array();
    json_auto_t *counted = json_array();

    for (size_t i = 0; i < talk.count; i++) {
        const tally_message *m = &talk.message[i];

        if (json_array_append_new(messages, message_to_json(m)) != 0) return NULL;
        if (m->role == TALLY_ROLE_ASSISTANT && !m->is_context)
            json_array_append_new(counted, json_integer((json_int_t)i));
    }
    return json_pack("{s:O, s:o, s:O*, s:s}", "messages", messages, "variables",
                     talk.variables ? json_incref(talk.variables) : json_object(),
                     "counted", is_prompt ? NULL : counted, "mask", masks[c->mask]);
}

static unsigned read_remarks(const json_t *list)
{
    static const char *const names[TALLY_CHAT_REMARKS] = {
        [TALLY_HAS_NULL_ARGUMENT] = "null",    [TALLY_OMITS_SYSTEM] = "system",
        [TALLY_OMITS_REASONING] = "reasoning", [TALLY_OMITS_TEXT] = "text",
        [TALLY_JOINS_PARTS] = "parts",         [TALLY_IGNORES_VARIABLE] = "variable",
        [TALLY_LACKS_END_OF_TURN] = "end"};
    unsigned remarks = 0;

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = json_string_value(json_array_get(list, i));

        for (unsigned k = 0; name && k < TALLY_CHAT_REMARKS; k++)
            if (strcmp(name, names[k]) == 0) remarks |= 1U << k;
    }
    return remarks;
}

/* ---- the tokens ---- */

/* text[first, end), which ends after an added token or with the text, and its tokens. */
typedef struct segment {
    tally_encoder *e;
    tally_passage text;
    size_t first, end;
    uint32_t *token;
    size_t count;
} segment;

static size_t segment_end(const segment *s)
{
    const tally_tokenizer *k = s->e->tokens->tokenizer;
    tally_passage before, after = {0};

    if (k)
        tally_tokenizer_find(
            k, false, (tally_passage){s->text.at + s->first, s->text.n - s->first},
            &before, &after);
    return s->text.n - after.n;
}

static tally_status encode_up_to(const segment *s, size_t end, tally_token_sink to)
{
    return tally_encoder_run(s->e, "the chat",
                             (tally_passage){s->text.at + s->first, end - s->first},
                             s->first == 0, to);
}

typedef struct length {
    const tally_tokens *tokens;
    size_t bytes;
} length;

static void add_lengths(void *context, const uint32_t *token, size_t n)
{
    length *l = context;

    for (size_t i = 0; i < n; i++)
        l->bytes += tally_token_text(l->tokens, token[i]).n;
}

/* *position <- where a byte of the text is in the bytes of the segment's tokens.  The two differ
 * by what the tokenizer adds or normalizes. */
static tally_status locate(const segment *s, size_t byte, size_t *position)
{
    length l = {s->e->tokens, byte >= s->end ? SIZE_MAX : 0};

    if (byte > s->first && byte < s->end)
        TALLY_TRY(encode_up_to(s, byte, (tally_token_sink){add_lengths, &l}));
    *position = l.bytes;
    return TALLY_OK;
}

static tally_status count_range(const segment *s, size_t first, size_t end)
{
    TALLY_TRY(locate(s, first, &first));
    TALLY_TRY(locate(s, end, &end));
    for (size_t i = 0, at = 0; i < s->count && at < end; i++) {
        at += tally_token_text(s->e->tokens, s->token[i] & ~TALLY_COUNTED).n;
        if (at > first) s->token[i] |= TALLY_COUNTED;
    }
    return TALLY_OK;
}

/* Every second piece is counted. */
static tally_status encode_pieces(tally_encoder *e, const json_t *pieces,
                                  tally_strbuf *tokens)
{
    TALLY_SCOPED_STRBUF text = {0};
    size_t piece = 0, piece_first = 0;

    for (size_t i = 0; i < json_array_size(pieces); i++)
        tally_strbuf_add(&text, json_string_value(json_array_get(pieces, i)),
                         json_string_length(json_array_get(pieces, i)));
    TALLY_TRY(tally_strbuf_status(&text));
    for (segment s = {e, tally_strbuf_text(&text)}; s.first < text.n; s.first = s.end) {
        const size_t before = tokens->n / sizeof *s.token;

        s.end = segment_end(&s);
        TALLY_TRY(encode_up_to(&s, s.end, tally_sink_into(tokens)));
        TALLY_TRY(tally_strbuf_status(tokens));
        s.count = tokens->n / sizeof *s.token - before;
        s.token = s.count ? (uint32_t *)tokens->at + before : NULL;
        for (; piece_first < s.end; piece++) {
            const size_t end =
                piece_first + json_string_length(json_array_get(pieces, piece));

            if (piece % 2) TALLY_TRY(count_range(&s, piece_first, end));
            if (end > s.end) break;
            piece_first = end;
        }
    }
    return TALLY_OK;
}

tally_status tally_jinja_encode(tally_chat *c, tally_encoder *e,
                                tally_conversation talk, bool is_prompt,
                                tally_strbuf *tokens)
{
    json_auto_t *reply = NULL;

    if (talk.count == 0) return TALLY_OK;
    TALLY_TRY(start(c));
    TALLY_TRY(tally_python_call(c->python, make_request(c, talk, is_prompt), &reply));
    c->remarks = read_remarks(json_object_get(reply, "remarks"));
    return encode_pieces(e, json_object_get(reply, "pieces"), tokens);
}
