/* prompt.c — the tokens that generation starts from: a text, or a conversation. */

#include "api/inference/prompt.h"

#include "base/allocation.h"
#include "base/strbuf.h"
#include "data/text/chat.h"
#include "data/text/encode.h"

#include <string.h>

/* ---- a text ---- */

static tally_status append_text(tally_strbuf *to, const tally_tokens *t,
                                const char *text)
{
    return tally_tokens_encode(t, "the prompt", tally_passage_of(text),
                               tally_sink_into(to));
}

/* An empty prompt is the token that comes before a text: BOS, or else EOS, a newline or
 * token 0, whichever the vocabulary has. */
static tally_status encode_text(tally_strbuf *to, const tally_tokens *t,
                                const char *text)
{
    if (t->adds_bos) tally_strbuf_add(to, &t->bos, sizeof t->bos);
    if (text) TALLY_TRY(append_text(to, t, text));
    if (to->n == 0 && t->stops > 0)
        tally_strbuf_add(to, t->bos == TALLY_NO_TOKEN ? t->stop : &t->bos,
                         sizeof t->bos);
    if (to->n > 0) return TALLY_OK;
    tally_status status = append_text(to, t, "\n");

    if (status && status != TALLY_FORMAT) return status;
    tally_error_clear();
    if (to->n == 0) tally_strbuf_add(to, &(uint32_t){0}, sizeof(uint32_t));
    return TALLY_OK;
}

/* ---- a conversation ---- */

static tally_status convert(const tally_chat_message *from, size_t i, tally_message *to)
{
    static const char *const roles[] = {[TALLY_ROLE_SYSTEM] = "system",
                                        [TALLY_ROLE_USER] = "user",
                                        [TALLY_ROLE_ASSISTANT] = "assistant"};

    for (size_t k = 0; from->role && from->content && k < sizeof roles / sizeof *roles;
         k++)
        if (strcmp(from->role, roles[k]) == 0) {
            *to = (tally_message){(tally_role)k,
                                  .content = tally_passage_of(from->content)};
            return TALLY_OK;
        }
    return TALLY_FAIL(OPTION,
                      "message %zu has the role %.40s; expected system, user or "
                      "assistant, and a content",
                      i + 1, from->role ? from->role : "(none)");
}

static tally_status encode_chat(tally_strbuf *to, const tally_tokens *t,
                                const tally_completion *o, uint32_t *end_of_turn)
{
    TALLY_SCOPED tally_message *messages =
        tally_allocate(o->message_count, sizeof *messages);
    tally_chat chat = {0};
    tally_chat_ends ends = {TALLY_NO_TOKEN, TALLY_NO_TOKEN};

    if (!messages)
        return TALLY_FAIL(MEMORY, "no memory for %zu messages", o->message_count);
    tally_status status = tally_chat_open(&chat, t, o->chat_format);

    for (size_t i = 0; i < o->message_count && !status; i++)
        status = convert(&o->messages[i], i, &messages[i]);
    if (!status)
        status =
            tally_chat_prompt(&chat, (tally_conversation){messages, o->message_count},
                              tally_sink_into(to));
    if (!status && chat.remarks >> TALLY_OMITS_SYSTEM & 1)
        status =
            TALLY_FAIL(OPTION, "the chat template does not write the system message");
    if (!status) status = tally_chat_find_ends(&chat, &ends);
    *end_of_turn = ends.end_of_turn;
    tally_chat_close(&chat);
    return status;
}

tally_status tally_prompt_encode(tally_prompt *p, const tally_tokens *t,
                                 const tally_completion *o)
{
    const char *text = o->generation.prompt;
    TALLY_SCOPED_STRBUF tokens = {0};

    *p = (tally_prompt){.end_of_turn = TALLY_NO_TOKEN, .starts_text = !text || !*text};
    if (o->message_count > 0 && text && *text)
        return TALLY_FAIL(OPTION, "give either a prompt or a chat, not both");
    if (o->message_count == 0 && o->chat_format)
        return TALLY_FAIL(OPTION, "the chat format %s needs a chat", o->chat_format);
    TALLY_TRY(o->message_count > 0 ? encode_chat(&tokens, t, o, &p->end_of_turn)
                                   : encode_text(&tokens, t, text));
    TALLY_TRY(tally_strbuf_status(&tokens));
    p->token = tokens.at;
    p->count = tokens.n / sizeof *p->token;
    tokens.at = NULL;
    return p->count > 0 ? TALLY_OK : TALLY_FAIL(FORMAT, "the chat has no tokens");
}
