/* known.c — the chat templates that a built-in format renders exactly, and for which chats.
 *
 * A published template is known by the hash of its text.  tests/python/templates.py compares
 * each with transformers.  One that Tally wrote is known if Tally would write it again. */

#include "data/json.h"
#include "data/text/chat/format.h"
#include "data/text/chat/templates.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdio.h>
#include <xxhash.h>

static const struct {
    uint64_t hash; /* XXH3, without a final line break, which Jinja drops */
    const char *format;
    bool has_system; /* a default system message */
} known[] = {
    {0x99ab995e9629dacd, "chatml",             true}, /* SmolLM2 */
    {0xd5d943bd0bd9082f,                  "chatml",                     true}, /* Qwen2 */
    {0x20f20c2b5139eaee,              "chatml",              true},
    {0x2469c9508f79506e,"chatml",true}, /* Qwen2.5 */
    {0xef2b96adf9b87224, "chatml",                 true},
    {0xc31e98db8c19d1d3,                  "chatml",                     true},
    {0xc9e0155c80737cf2,              "qwen3"                 },
    {0x0283f874ff58d644,"qwen3"},
    {0x9799ad6e2dea0594, "llama3"},
    {0x6ca7779b7730196a, "llama3.1"                     },
    {0xf89cfc57f651ff3d, "mistral"            },
    {0xcae647ce0048756b, "mistral-nemo"          },
};

/* The last sentences that start a line with "You are", up to the end of the turn. */
static bool read_system(tally_chat_format *f, const char *jinja)
{
    const char *first = NULL;

    for (const char *p = jinja + 1; (p = strstr(p, "You are ")); p++)
        if (p[-1] == '\n' || p[-1] == 'n') first = p;
    const char *end = first ? strstr(first, f->end_of_turn) : NULL;

    if (end) tally_strbuf_add(&f->own_system, first, (size_t)(end - first));
    f->system = f->own_system.at;
    return f->system != NULL;
}

static bool find_format(tally_chat_format *f, const char *jinja, const tally_tokens *t)
{
    const size_t n = strlen(jinja);
    const uint64_t hash = XXH3_64bits(jinja, n - (n > 0 && jinja[n - 1] == '\n'));
    char name[16];

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (known[i].hash == hash)
            return tally_chat_format_find(f, known[i].format) == TALLY_OK &&
                   (!known[i].has_system || read_system(f, jinja));
    return sscanf(jinja, TALLY_JINJA_MARK "%15s", name) == 1 &&
           tally_chat_format_find(f, name) == TALLY_OK &&
           tally_chat_format_write_jinja(f, t) == TALLY_OK &&
           strcmp(f->own_jinja.at, jinja) == 0;
}

/* Whether a text that spells the token is always split there. */
static bool is_spelled(const tally_tokens *t, uint32_t token, const char *spelling)
{
    const unsigned flags = tally_tokenizer_flags(t->tokenizer, token);
    const tally_passage text = tally_token_text(t, token);

    return (flags & TALLY_IS_ADDED) && !(flags & TALLY_IS_NORMALIZED) &&
           text.n == strlen(spelling) && memcmp(text.at, spelling, text.n) == 0;
}

bool tally_chat_format_of_known(tally_chat_format *f, const char *jinja,
                                const tally_tokens *t)
{
    if (!find_format(f, jinja, t)) return false;
    json_auto_t *variables = tally_chat_special_tokens(t);
    const char *end = f->end_of_turn;

    if (tally_chat_format_has_bos(f, t) &&
        !is_spelled(t, t->bos, tally_json_text_at(variables, "bos_token")))
        return false;
    return end ? is_spelled(t, tally_tokens_find(t, end), end)
               : is_spelled(t, t->eos, tally_json_text_at(variables, "eos_token"));
}

/* Python takes the four information separators for white space, and Unicode does not. */
static bool has_separator(tally_passage text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.at[i] >= '\x1c' && text.at[i] <= '\x1f') return true;
    return false;
}

static bool is_plain(const tally_chat_format *f, const char *jinja,
                     const tally_message *m)
{
    static const char response[] =
        "<tool_response>"; /* Qwen3 takes it for no question */
    const char *key;
    json_t *value;

    json_object_foreach(m->json, key, value)
    {
        if (strcmp(key, "role") != 0 && strcmp(key, "content") != 0 &&
            strcmp(key, "reasoning_content") != 0 && strstr(jinja, key))
            return false;
    }
    if (f->thinks && m->content.n &&
        memmem(m->content.at, m->content.n, response, sizeof response - 1))
        return false;
    return m->content.at && !has_separator(m->content);
}

bool tally_chat_format_agrees(const tally_chat_format *f, const char *jinja,
                              tally_conversation talk)
{
    const size_t first = talk.count > 0 && talk.message->role == TALLY_ROLE_SYSTEM;

    for (size_t i = 0; i < talk.count; i++) {
        const tally_message *m = &talk.message[i];

        if (!is_plain(f, jinja, m) ||
            (i >= first &&
             m->role != ((i - first) % 2 ? TALLY_ROLE_ASSISTANT : TALLY_ROLE_USER)))
            return false;
    }
    /* Without a fixed start, a space or a token that the data spells may follow BOS. */
    return talk.count > first &&
           (f->writes_bos || (f->begin[TALLY_ROLE_USER] && !first) ||
            f->begin[TALLY_ROLE_SYSTEM] ||
            !strchr(" <", talk.message->content.n ? *talk.message->content.at : ' '));
}
