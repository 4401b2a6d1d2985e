/* chat.c — renders a conversation in a chat format, and tokenizes it.
 *
 * The text is tokenized from one end-of-turn token to the next, which gives the same
 * tokens as the whole text, since a tokenizer splits at added tokens first.  An answer
 * starts at the first token that the text before it does not have on its own. */

#include "data/text/chat.h"

#include "data/sequences.h"
#include "data/text/characters.h"
#include "data/text/chat/format.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdlib.h>
#include <string.h>

/* ---- opening ---- */

static const char *format_for_tokens(const tally_tokens *t)
{
    if (tally_tokens_find(t, "<|im_end|>") != TALLY_NO_TOKEN) return "chatml";
    return tally_tokens_find(t, "<|eot_id|>") != TALLY_NO_TOKEN ? "llama3" : "roles";
}

/* Other models' templates write BOS themselves, or do without it. */
static bool has_bos(const tally_chat *c)
{
    const tally_chat_format *f = c->format;

    return f->writes_bos || (c->tokens->adds_bos && !f->end_of_turn);
}

static tally_status find_tokens(tally_chat *c)
{
    const tally_tokens *t = c->tokens;
    const char *end = c->format->end_of_turn;

    c->end_of_turn = end ? tally_tokens_find(t, end) : t->eos;
    if (c->is_models && c->format->stands_for_eos && c->end_of_turn != t->eos)
        return TALLY_FAIL(
            UNSUPPORTED,
            "the model's chat template is %s with another EOS than %s; "
            "name a format, as in --data.template roles (tally generate: --template roles)",
            c->name, end);
    if (c->end_of_turn != TALLY_NO_TOKEN && (t->bos != TALLY_NO_TOKEN || !has_bos(c)))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "the chat format %s needs the token %s, which the tokenizer lacks%s",
        c->name,
        c->end_of_turn != TALLY_NO_TOKEN ? "BOS"
        : end                            ? end
                                         : "EOS",
        t->eos == TALLY_NO_TOKEN
            ? ""
            : "; --data.template roles (tally generate: --template roles) needs only EOS");
}

tally_status tally_chat_open(tally_chat *c, const tally_tokens *t, const char *name)
{
    *c = (tally_chat){.tokens = t, .format = calloc(1, sizeof *c->format)};
    if (!c->format) return TALLY_FAIL(MEMORY, "no memory for a chat format");
    if (!name) name = *t->chat_format ? t->chat_format : "model";
    const bool of_model = strcmp(name, "model") == 0;

    c->is_models = of_model && t->chat_template;
    if (c->is_models)
        TALLY_TRY(tally_chat_format_recognize(c->format, t->chat_template));
    else
        TALLY_TRY(
            tally_chat_format_find(c->format, of_model ? format_for_tokens(t) : name));
    c->name = c->format->name;
    TALLY_TRY(find_tokens(c));
    if (!c->is_models) TALLY_TRY(tally_chat_format_write_jinja(c->format, has_bos(c)));
    c->jinja = c->is_models ? t->chat_template : c->format->own_jinja.at;
    return TALLY_OK;
}

void tally_chat_close(tally_chat *c)
{
    if (c->format) {
        tally_strbuf_close(&c->format->own_system);
        tally_strbuf_close(&c->format->own_jinja);
    }
    free(c->format);
    *c = (tally_chat){0};
}

/* ---- tokenizing ---- */

typedef struct renderer {
    const tally_chat *c;
    const tally_chat_format *f;
    tally_encoder *e;
    const tally_message *m;
    size_t count;
    size_t last_user;     /* its index; count: none */
    tally_strbuf text;    /* since the last token that was appended by its ID */
    uint32_t follows;     /* that token; TALLY_NO_TOKEN: the text starts the example */
    tally_strbuf prompt;  /* tokens of the text before an answer */
    tally_strbuf *tokens; /* the result */
} renderer;

static void add(renderer *r, const char *text)
{
    tally_strbuf_add_text(&r->text, text);
}

static void add_passage(renderer *r, tally_passage text)
{
    tally_strbuf_add(&r->text, text.at, text.n);
}

/* Tokenizes the first n bytes of the text, which `next` will follow. */
static tally_status encode(renderer *r, size_t n, uint32_t next, tally_strbuf *to)
{
    const tally_tokenizer *k = r->c->tokens->tokenizer;
    tally_passage text = {tally_strbuf_text(&r->text).at, n};

    TALLY_TRY(tally_strbuf_status(&r->text));
    if (tally_tokenizer_flags(k, r->follows) & TALLY_STRIPS_RIGHT)
        text = tally_trim_start(text);
    if (tally_tokenizer_flags(k, next) & TALLY_STRIPS_LEFT) text = tally_trim_end(text);
    TALLY_TRY(tally_encoder_run(r->e, "the chat", text, r->follows == TALLY_NO_TOKEN,
                                tally_sink_into(to)));
    return tally_strbuf_status(to);
}

/* Appends the tokens of the text, whose answer starts at byte `answer`. */
static tally_status end_answer(renderer *r, size_t answer, bool counts)
{
    const uint32_t end = r->c->end_of_turn;
    const size_t first = r->tokens->n / sizeof end;

    r->prompt.n = 0;
    TALLY_TRY(encode(r, answer, TALLY_NO_TOKEN, &r->prompt));
    TALLY_TRY(encode(r, r->text.n, end, r->tokens));
    tally_strbuf_add(r->tokens, &end, sizeof end);
    TALLY_TRY(tally_strbuf_status(r->tokens));
    uint32_t *token = (uint32_t *)r->tokens->at + first;
    const uint32_t *prompt = r->prompt.at;
    const size_t count = r->tokens->n / sizeof end - first;
    size_t i = 0;

    while (i + 1 < count && i < r->prompt.n / sizeof end && token[i] == prompt[i])
        i++;
    for (; counts && i < count; i++)
        token[i] |= TALLY_COUNTED;
    r->text.n = 0;
    r->follows = end;
    return TALLY_OK;
}

/* ---- Qwen3's reasoning ---- */

static tally_passage strip_newlines(tally_passage text, bool also_at_end)
{
    for (; text.n && *text.at == '\n'; text.n--)
        text.at++;
    while (also_at_end && text.n && text.at[text.n - 1] == '\n')
        text.n--;
    return text;
}

/* What follows the last `word` of a text, or all of it. */
static tally_passage after_last(tally_passage text, const char *word)
{
    for (const char *p; (p = memmem(text.at, text.n, word, strlen(word)));) {
        p += strlen(word);
        text = (tally_passage){p, text.n - (size_t)(p - text.at)};
    }
    return text;
}

/* Only answers to the last question keep their reasoning; the last one always has the
 * block.  Returns the rest of the answer. */
static tally_passage add_reasoning(renderer *r, size_t i, tally_passage content)
{
    static const char end[] = "</think>";
    tally_passage reasoning = r->m[i].reasoning;
    const char *stop =
        reasoning.at ? NULL : memmem(content.at, content.n, end, strlen(end));

    if (stop) {
        reasoning = (tally_passage){content.at, (size_t)(stop - content.at)};
        reasoning = strip_newlines(after_last(reasoning, "<think>"), true);
        content = strip_newlines(after_last(content, end), false);
    }
    if (i < r->last_user || (i + 1 < r->count && reasoning.n == 0)) return content;
    add(r, "<think>\n");
    add_passage(r, strip_newlines(reasoning, true));
    add(r, "\n</think>\n\n");
    return strip_newlines(content, false);
}

/* ---- turns ---- */

static tally_passage content_of(const renderer *r, const tally_message *m)
{
    const tally_passage text = m->content.at ? m->content : tally_passage_of(NULL);

    return r->f->trims[m->role] ? tally_trim_end(tally_trim_start(text)) : text;
}

static void add_system(renderer *r, tally_passage content)
{
    add(r, r->f->begin[TALLY_ROLE_SYSTEM]);
    add_passage(r, content);
    add(r, r->f->end[TALLY_ROLE_SYSTEM]);
}

static tally_status add_answer(renderer *r, size_t i)
{
    const tally_passage end = tally_token_text(r->c->tokens, r->c->end_of_turn);
    tally_passage content = content_of(r, &r->m[i]);

    add(r, r->f->begin[TALLY_ROLE_ASSISTANT]);
    const size_t answer = r->text.n;

    add(r, r->f->lead);
    if (r->f->thinks) content = add_reasoning(r, i, content);
    /* Data that was prepared for other trainers may end its completions with EOS. */
    if (!r->c->is_models && content.n >= end.n &&
        memcmp(content.at + content.n - end.n, end.at, end.n) == 0)
        content.n -= end.n;
    add_passage(r, content);
    add(r, r->f->tail);
    TALLY_TRY(end_answer(r, answer, !r->m[i].is_context));
    add(r, r->f->end[TALLY_ROLE_ASSISTANT]);
    return TALLY_OK;
}

/* A question that holds the system message is trimmed together with it. */
static void add_system_and_question(renderer *r, const tally_message *question)
{
    add_system(r, content_of(r, r->m));
    add_passage(r, question->content);
    if (r->f->trims[TALLY_ROLE_USER])
        r->text.n = tally_trim_end(tally_strbuf_text(&r->text)).n;
}

static tally_status add_turn(renderer *r, size_t i)
{
    const tally_system_place place = r->f->system_place;
    const size_t first = r->m[0].role == TALLY_ROLE_SYSTEM;
    const tally_role role = r->m[i].role;

    if (place != TALLY_OWN_TURN && i < first) return TALLY_OK;
    if (place != TALLY_OWN_TURN &&
        role != ((i - first) % 2 ? TALLY_ROLE_ASSISTANT : TALLY_ROLE_USER))
        return TALLY_FAIL(FORMAT,
                          "message %zu is out of turn: in the chat format %s, user and "
                          "assistant alternate after an optional system message",
                          i + 1, r->f->name);
    if (role == TALLY_ROLE_ASSISTANT) return add_answer(r, i);
    if (r->f->repeats_bos && i > first)
        add_passage(r, tally_token_text(r->c->tokens, r->c->tokens->bos));
    add(r, r->f->begin[role]);
    if (first && ((place == TALLY_IN_FIRST_TURN && i == first) ||
                  (place == TALLY_IN_LAST_TURN && i + 1 == r->count)))
        add_system_and_question(r, &r->m[i]);
    else
        add_passage(r, content_of(r, &r->m[i]));
    add(r, r->f->end[role]);
    return TALLY_OK;
}

/* Whether the text starts with BOS already, as a prompt that a template rendered does. */
static bool spells_bos(const renderer *r)
{
    const tally_passage bos = tally_token_text(r->c->tokens, r->c->tokens->bos);

    return r->count > 0 && !r->f->begin[TALLY_ROLE_USER] && r->m->content.n >= bos.n &&
           memcmp(r->m->content.at, bos.at, bos.n) == 0;
}

/* Leaves in r->text what follows the last answer. */
static tally_status render(renderer *r)
{
    const uint32_t bos = r->c->tokens->bos;

    r->last_user = r->count;
    for (size_t i = 0; i < r->count; i++)
        if (r->m[i].role == TALLY_ROLE_USER) r->last_user = i;
    r->follows = r->f->writes_bos ? bos : TALLY_NO_TOKEN;
    if (has_bos(r->c) && !spells_bos(r)) tally_strbuf_add(r->tokens, &bos, sizeof bos);
    if (r->f->system && (r->count == 0 || r->m[0].role != TALLY_ROLE_SYSTEM))
        add_system(r, tally_passage_of(r->f->system));
    for (size_t i = 0; i < r->count; i++)
        TALLY_TRY(add_turn(r, i));
    return tally_strbuf_status(r->tokens);
}

tally_status tally_chat_encode(const tally_chat *c, tally_encoder *e,
                               const tally_message *messages, size_t count,
                               tally_strbuf *tokens)
{
    renderer r = {c, c->format, e, messages, count, .tokens = tokens};
    tally_status status = render(&r);

    tally_strbuf_close(&r.text);
    tally_strbuf_close(&r.prompt);
    return status;
}

tally_status tally_chat_prompt(const tally_chat *c, const tally_message *messages,
                               size_t count, tally_token_sink to)
{
    tally_encoder e = {.tokens = c->tokens};
    tally_strbuf tokens = {0};
    renderer r = {c, c->format, &e, messages, count, .tokens = &tokens};
    tally_status status = render(&r);

    add(&r, c->format->begin[TALLY_ROLE_ASSISTANT]);
    if (!status) status = encode(&r, r.text.n, TALLY_NO_TOKEN, &tokens);
    for (size_t i = 0; !status && i < tokens.n / sizeof(uint32_t); i++)
        to.take(to.context, &(uint32_t){((uint32_t *)tokens.at)[i] & ~TALLY_COUNTED},
                1);
    tally_strbuf_close(&r.text);
    tally_strbuf_close(&r.prompt);
    tally_strbuf_close(&tokens);
    tally_encoder_close(&e);
    return status;
}

bool tally_chat_drops_system(const tally_chat *c, const tally_message *messages,
                             size_t count)
{
    return c->format->system_place == TALLY_IN_LAST_TURN && count > 0 &&
           messages[0].role == TALLY_ROLE_SYSTEM &&
           messages[count - 1].role != TALLY_ROLE_USER;
}
