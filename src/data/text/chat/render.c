/* render.c — renders a conversation in a built-in chat format, and tokenizes it.
 *
 * The text is tokenized from one end-of-turn token to the next, which gives the same
 * tokens as the whole text, since a tokenizer splits at added tokens first.  An answer
 * starts at the first token that the text before it does not have on its own. */

#include "data/sequences.h"
#include "data/text/characters.h"
#include "data/text/chat/format.h"
#include "data/text/tokenizer/tokenizer.h"

#include <string.h>

/* ---- tokenizing ---- */

typedef struct renderer {
    tally_chat *c;
    const tally_chat_format *f;
    tally_encoder *e;
    const tally_message *m;
    size_t count;
    size_t last_user;     /* its index; count: none */
    tally_strbuf text;    /* since the last token that was appended by its ID */
    uint32_t follows;     /* that token; TALLY_NO_TOKEN: the text starts the example */
    tally_strbuf prompt;  /* tokens of the text before an answer */
    tally_strbuf *tokens; /* the result */
    size_t separator;     /* counted tokens at the start of the text */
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

/* Appends the tokens of the text, and counts those that the mask adds to answers. */
static tally_status flush(renderer *r, uint32_t next)
{
    const size_t first = r->tokens->n / sizeof next;

    TALLY_TRY(encode(r, r->text.n, next, r->tokens));
    for (size_t i = first; i < r->tokens->n / sizeof next && i < first + r->separator;
         i++)
        ((uint32_t *)r->tokens->at)[i] |= TALLY_COUNTED;
    r->separator = 0;
    return TALLY_OK;
}

/* Appends the tokens of the text, whose answer starts at byte `answer`. */
static tally_status end_answer(renderer *r, size_t answer, bool counts)
{
    const uint32_t end = r->c->end_of_turn;
    const size_t first = r->tokens->n / sizeof end;

    r->prompt.n = 0;
    TALLY_TRY(encode(r, answer, TALLY_NO_TOKEN, &r->prompt));
    TALLY_TRY(flush(r, end));
    tally_strbuf_add(r->tokens, &end, sizeof end);
    TALLY_TRY(tally_strbuf_status(r->tokens));
    uint32_t *token = (uint32_t *)r->tokens->at + first;
    const uint32_t *prompt = r->prompt.at;
    const size_t count = r->tokens->n / sizeof end - first;
    size_t i = 0;

    while (i + 1 < count && i < r->prompt.n / sizeof end &&
           (token[i] & ~TALLY_COUNTED) == prompt[i])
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
    if (i < r->last_user && reasoning.n) r->c->remarks |= 1U << TALLY_OMITS_REASONING;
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
    if (!r->c->is_template && content.n >= end.n &&
        memcmp(content.at + content.n - end.n, end.at, end.n) == 0)
        content.n -= end.n;
    add_passage(r, content);
    add(r, r->f->tail);
    TALLY_TRY(end_answer(r, answer, !r->m[i].is_context));
    add(r, r->f->end[TALLY_ROLE_ASSISTANT]);
    if (r->c->mask != TALLY_MASK_TURN || r->m[i].is_context) return TALLY_OK;
    r->prompt.n = 0;
    TALLY_TRY(encode(r, r->text.n, TALLY_NO_TOKEN, &r->prompt));
    r->separator = r->prompt.n / sizeof(uint32_t);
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
    if (tally_chat_format_has_bos(r->f, r->c->tokens) && !spells_bos(r))
        tally_strbuf_add(r->tokens, &bos, sizeof bos);
    if (r->f->system && (r->count == 0 || r->m[0].role != TALLY_ROLE_SYSTEM))
        add_system(r, tally_passage_of(r->f->system));
    for (size_t i = 0; i < r->count; i++)
        TALLY_TRY(add_turn(r, i));
    return tally_strbuf_status(r->tokens);
}

/* Mistral's later templates omit the system message unless the user speaks last. */
static unsigned find_remarks(const renderer *r)
{
    unsigned remarks = 0;

    if (r->f->system_place == TALLY_IN_LAST_TURN && r->count > 0 &&
        r->m[0].role == TALLY_ROLE_SYSTEM && r->m[r->count - 1].role != TALLY_ROLE_USER)
        remarks |= 1U << TALLY_OMITS_SYSTEM;
    for (size_t i = 0; i < r->count; i++) {
        if (r->m[i].reasoning.n && !r->f->thinks)
            remarks |= 1U << TALLY_OMITS_REASONING;
        if (json_array_size(json_object_get(r->m[i].json, "content")) > 1)
            remarks |= 1U << TALLY_JOINS_PARTS;
    }
    return remarks;
}

static tally_status render_all(renderer *r, bool is_prompt)
{
    const size_t first = r->tokens->n / sizeof(uint32_t);

    r->c->remarks = find_remarks(r);
    TALLY_TRY(render(r));
    if (is_prompt) add(r, r->f->begin[TALLY_ROLE_ASSISTANT]);
    if (is_prompt || r->c->mask != TALLY_MASK_ANSWER)
        TALLY_TRY(flush(r, TALLY_NO_TOKEN));
    for (size_t i = first;
         r->c->mask == TALLY_MASK_ALL && i < r->tokens->n / sizeof(uint32_t); i++)
        ((uint32_t *)r->tokens->at)[i] |= TALLY_COUNTED;
    return TALLY_OK;
}

tally_status tally_chat_format_encode(tally_chat *c, tally_encoder *e,
                                      tally_conversation talk, bool is_prompt,
                                      tally_strbuf *tokens)
{
    renderer r = {c, c->format, e, talk.message, talk.count, .tokens = tokens};
    const tally_status status = render_all(&r, is_prompt);

    tally_strbuf_close(&r.text);
    tally_strbuf_close(&r.prompt);
    return status;
}
