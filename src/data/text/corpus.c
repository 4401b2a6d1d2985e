/* corpus.c — a tokenized text and its three splits.
 *
 *     file -> plain UTF-8, newlines as \n -> | train | validate | a tenth: test |
 *
 * Tokens take 1, 2 or 4 bytes and are stored once per machine.  Splits are encoded
 * separately, so no token spans two, and merges are learned from the training split
 * only. */

#include "data/text/corpus.h"

#include "tally/source.h"

#include "data/io/stream.h"
#include "data/text/characters.h"

#include <stdlib.h>
#include <string.h>

enum { VOCABULARY = 1024 }; /* the default size */

/* ---- files ---- */

/* \r\n and \r become \n; returns the new length. */
static size_t normalize_newlines(char *text, size_t n)
{
    char *to = memchr(text, '\r', n), before = '\0';

    if (!to) return n;
    for (const char *p = to, *end = text + n; p < end; p++) {
        char c = *p;
        bool second = c == '\n' && before == '\r';

        before = c;
        if (c == '\r') c = '\n';
        if (!second) *to++ = c;
    }
    return (size_t)(to - text);
}

static tally_status read_file(tally_stream *s, const char *path, const tally_text *o,
                              tally_passage *text)
{
    bool any_bytes = o->tokens == TALLY_BY_BYTES;

    TALLY_TRY(
        (any_bytes ? tally_stream_open_raw : tally_stream_open)(s, path, o->encoding));
    if (s->binary && !any_bytes) return tally_file_type_refuse(s->type, path, "text");
    TALLY_TRY(tally_stream_whole(s));
    char *at = s->at + s->skip;
    *text = (tally_passage){at, normalize_newlines(at, s->used - s->skip)};
    return TALLY_OK;
}

/* The start of the character that contains offset `at`. */
static size_t character_start(tally_passage text, size_t at)
{
    size_t first = at;

    while (first > 0 && at < text.n && at - first < 3 &&
           (text.at[first] & 0xc0) == 0x80)
        first--;
    return first;
}

/* part <- the training, validation and test text. */
static void split_text(const tally_text *o, tally_passage text, tally_passage other,
                       tally_passage part[3])
{
    size_t test = o->test
                      ? text.n
                      : character_start(text, text.n / 10 * 9 + text.n % 10 * 9 / 10),
           held_out = (size_t)(o->validate * (double)text.n),
           train = character_start(text, test - (held_out < test ? held_out : test));

    part[TALLY_TRAIN] = (tally_passage){text.at, train};
    part[TALLY_VALIDATE] = (tally_passage){text.at + train, test - train};
    part[TALLY_TEST] = o->test ? other : (tally_passage){text.at + test, text.n - test};
}

static size_t count_invalid(tally_passage text)
{
    const char *p = text.at, *end = p + text.n;
    size_t count = 0;
    uint32_t code;

    while (p < end) {
        p += tally_character_next(p, end, &code);
        count += code >= TALLY_BROKEN;
    }
    return count;
}

/* ---- tokens ---- */

static tally_status find_tokens(tally_corpus *c, const tally_text *o,
                                const char *schema, const tally_passage part[3])
{
    if (schema && *schema)
        return tally_tokens_parse_at(&c->tokens, schema, o->pretrained);
    if (o->pretrained) return tally_tokens_read(&c->tokens, o->pretrained);
    if (o->bpe) return tally_tokens_import(&c->tokens, o->bpe);
    return tally_tokens_learn(&c->tokens, (tally_token_kind)o->tokens,
                              o->vocabulary ? (size_t)o->vocabulary : VOCABULARY, part,
                              3);
}

static size_t width_of(const tally_tokens *t)
{
    return t->count <= 1 << 8 ? 1 : t->count <= 1 << 16 ? 2 : 4;
}

/* Untouched pages cost no memory. */
static bool reserve(tally_corpus *c, size_t tokens, bool lends)
{
    void *grown = NULL;

    if (lends && tally_shared_array_grow(&c->pages, tokens * c->width))
        grown = c->pages.at;
    else if (!c->pages.at)
        grown = realloc(c->at, tokens * c->width);
    if (grown) c->at = grown;
    c->capacity = grown ? tokens : 0;
    return grown != NULL;
}

static void append_tokens(void *context, const uint32_t *token, size_t n)
{
    tally_corpus *c = context;

    if (c->capacity == 0) return;
    if (n > c->capacity - c->used &&
        !reserve(c, 2 * (c->used + n), c->pages.at != NULL))
        return;
    for (size_t i = 0; i < n; i++)
        if (token[i] > c->largest) c->largest = token[i];
    uint8_t *bytes = c->at;
    uint16_t *pairs = c->at;
    uint32_t *words = c->at;

    for (size_t i = 0; i < n && c->width == 1; i++)
        bytes[c->used + i] = (uint8_t)token[i];
    for (size_t i = 0; i < n && c->width == 2; i++)
        pairs[c->used + i] = (uint16_t)token[i];
    if (c->width == 4) memcpy(words + c->used, token, n * sizeof *token);
    c->used += n;
}

uint32_t tally_corpus_token(const tally_corpus *c, size_t i)
{
    if (c->width == 1) return ((const uint8_t *)c->at)[i];
    if (c->width == 2) return ((const uint16_t *)c->at)[i];
    return ((const uint32_t *)c->at)[i];
}

static tally_status encode(tally_corpus *c, const tally_text *o, bool lends,
                           const tally_passage part[3])
{
    for (size_t i = 0; i < 3; i++)
        c->bytes += part[i].n;
    c->width = width_of(&c->tokens);
    reserve(c, c->bytes + 1, lends); /* a normalizer may add more */
    for (size_t i = 0; i < 3; i++) {
        const char *name = i == TALLY_TEST && o->test ? o->test : o->file;

        c->part[i].first = c->used;
        if (c->tokens.adds_bos && part[i].n) append_tokens(c, &c->tokens.bos, 1);
        TALLY_TRY(tally_tokens_encode(&c->tokens, name, part[i],
                                      (tally_token_sink){append_tokens, c}));
        c->part[i].count = c->used - c->part[i].first;
        c->broken += count_invalid(part[i]);
    }
    if (c->capacity == 0)
        return TALLY_FAIL(MEMORY, "no memory for %zu tokens", c->bytes);
    if (c->used) TALLY_TRY(tally_tokens_check(&c->tokens, c->largest, o->file));
    if (c->pages.at && tally_shared_array_grow(&c->pages, c->used * c->width))
        c->at = c->pages.at;
    return TALLY_OK;
}

tally_status tally_corpus_read(tally_corpus *c, const tally_text *o, const char *schema,
                               bool lends)
{
    TALLY_SCOPED_STREAM file = {0}, test_file = {0};
    bool same = o->test && strcmp(o->file, o->test) == 0;
    tally_passage text = {0}, other = {0}, part[3];

    TALLY_TRY(read_file(&file, o->file, o, &text));
    if (o->test && !same) TALLY_TRY(read_file(&test_file, o->test, o, &other));
    split_text(o, text, same ? text : other, part);
    TALLY_TRY(find_tokens(c, o, schema, part));
    return encode(c, o, lends, part);
}

void tally_corpus_close(tally_corpus *c)
{
    tally_tokens_close(&c->tokens);
    if (!c->pages.at) free(c->at);
    tally_shared_array_close(&c->pages);
    *c = (tally_corpus){0};
}

/* ---- sharing between processes ---- */

char *tally_corpus_lend(const tally_corpus *c)
{
    json_auto_t *handle =
        json_pack("{s:o, s:[I, I, I]}", "pages", tally_shared_array_export(&c->pages),
                  "parts", (json_int_t)c->part[0].count, (json_int_t)c->part[1].count,
                  (json_int_t)c->part[2].count);

    return json_dumps(handle, JSON_COMPACT);
}

tally_status tally_corpus_borrow(tally_corpus *c, const char *schema, const char *text)
{
    json_auto_t *handle = json_loads(text, 0, NULL);
    const json_t *parts = json_object_get(handle, "parts");

    TALLY_TRY(tally_tokens_parse(&c->tokens, schema));
    TALLY_TRY(tally_shared_array_attach(&c->pages, json_object_get(handle, "pages")));
    c->at = c->pages.at;
    c->width = width_of(&c->tokens);
    for (size_t i = 0; i < 3; i++) {
        json_int_t count = json_integer_value(json_array_get(parts, i));

        c->part[i] = (tally_span){c->used, (size_t)count};
        c->used += (size_t)count;
    }
    if (c->used * c->width != c->pages.bytes)
        return TALLY_FAIL(FORMAT,
                          "another rank on this machine shared a different text");
    return TALLY_OK;
}
