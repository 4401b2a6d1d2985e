/* corpus.c — a tokenized text and its three splits.
 *
 *     file -> plain UTF-8, newlines as \n -> | train | validate | a tenth: test |
 *
 * Tokens take 1, 2 or 4 bytes.  Splits are encoded
 * separately, so no token spans two, and merges are learned from the training split
 * only.  held_out.c keeps the last two in a text that has changed. */

#include "data/text/corpus.h"

#include "tally/source.h"

#include "base/allocation.h"
#include "data/text/held_out.h"

#include <stdio.h>
#include <string.h>

enum { VOCABULARY = 1024 }; /* the default size */

/* ---- files ---- */

tally_encoding tally_corpus_encoding(const tally_text *o, tally_split split)
{
    tally_encoding e =
        tally_split_encoding(split, (const char *[]){o->file, NULL, o->test},
                             (const char *[]){o->encoding, NULL, o->test_encoding});

    e.any_bytes = o->tokens == TALLY_BY_BYTES;
    return e;
}

tally_status tally_corpus_open_file(tally_stream *s, const char *path, tally_encoding e)
{
    TALLY_TRY(tally_stream_open(s, path, e));
    return s->binary && !e.any_bytes ? tally_file_type_refuse(s->type, path, "text")
                                     : TALLY_OK;
}

static tally_status read_file(tally_stream *s, const char *path, tally_encoding e,
                              tally_passage *text)
{
    TALLY_TRY(tally_corpus_open_file(s, path, e));
    TALLY_TRY(tally_stream_whole(s));
    char *at = s->at + s->skip;
    *text = (tally_passage){at, tally_normalize_newlines(at, s->used - s->skip)};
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

size_t tally_text_test_start(const tally_text *o, size_t n)
{
    return o->test ? n : n / 10 * 9 + n % 10 * 9 / 10;
}

/* part <- the training, validation and test text.  other: the test file, if there is one. */
static tally_status split_text(tally_corpus *c, const tally_text *o, const char *schema,
                               char *at, size_t n, tally_passage other,
                               tally_passage part[3])
{
    const tally_passage all = {at, n};
    const size_t test = character_start(all, tally_text_test_start(o, all.n)),
                 held_out = (size_t)(o->validate * (double)all.n),
                 train =
                     character_start(all, test - (held_out < test ? held_out : test));
    tally_divided_text t = {
        at, {train, test - train, all.n - test}
    };

    TALLY_TRY(tally_text_keep_held_out(&t, o, schema, &c->split_keys));
    for (size_t i = 0, first = 0; i < 3; first += t.bytes[i++])
        part[i] = (tally_passage){t.at + first, t.bytes[i]};
    if (o->test) part[TALLY_TEST] = other;
    return TALLY_OK;
}

/* ---- tokens ---- */

tally_status tally_corpus_find_tokens(tally_tokens *t, const tally_text *o,
                                      const char *schema, const tally_passage part[3])
{
    if (schema && *schema) return tally_tokens_parse_at(t, schema, o->pretrained);
    if (o->pretrained) return tally_tokens_read(t, o->pretrained);
    if (o->bpe) return tally_tokens_import(t, o->bpe);
    return tally_tokens_learn(t, (tally_token_kind)o->tokens,
                              o->vocabulary ? (size_t)o->vocabulary : VOCABULARY, part,
                              3);
}

static size_t width_of(const tally_tokens *t)
{
    return t->count <= 1 << 8 ? 1 : t->count <= 1 << 16 ? 2 : 4;
}

static void append_tokens(void *context, const uint32_t *token, size_t n)
{
    tally_corpus *c = context;
    void *to = tally_strbuf_extend(&c->ids, n * c->width);

    if (!to) return;
    for (size_t i = 0; i < n; i++)
        if (token[i] > c->largest) c->largest = token[i];
    for (size_t i = 0; i < n && c->width == 1; i++)
        ((uint8_t *)to)[i] = (uint8_t)token[i];
    for (size_t i = 0; i < n && c->width == 2; i++)
        ((uint16_t *)to)[i] = (uint16_t)token[i];
    if (c->width == 4) memcpy(to, token, n * sizeof *token);
}

tally_status tally_corpus_append(tally_corpus *c, tally_encoder *e, const char *name,
                                 tally_passage text, bool is_first)
{
    const tally_tokens *t = e->tokens;

    c->width = width_of(t);
    c->bytes += text.n;
    if (t->adds_bos && text.n && is_first) append_tokens(c, &t->bos, 1);
    TALLY_TRY(tally_encoder_run(e, name, text, is_first,
                                (tally_token_sink){append_tokens, c}));
    TALLY_TRY(tally_strbuf_status(&c->ids));
    return c->ids.n ? tally_tokens_check(t, c->largest, name) : TALLY_OK;
}

static tally_status encode(tally_corpus *c, const tally_text *o,
                           const tally_passage part[3])
{
    __attribute__((cleanup(tally_encoder_close))) tally_encoder e = {&c->tokens};

    for (size_t i = 0, first = 0; i < 3; first += c->part[i++].count) {
        TALLY_TRY(tally_corpus_append(
            c, &e, i == TALLY_TEST && o->test ? o->test : o->file, part[i], true));
        c->part[i] = (tally_span){first, c->ids.n / c->width - first};
    }
    return TALLY_OK;
}

tally_status tally_corpus_read(tally_corpus *c, const tally_text *o, const char *schema)
{
    TALLY_SCOPED_STREAM file = {0}, test_file = {0};
    bool same = o->test && strcmp(o->file, o->test) == 0;
    tally_passage text = {0}, other = {0}, part[3] = {0};

    TALLY_TRY(read_file(&file, o->file, tally_corpus_encoding(o, TALLY_TRAIN), &text));
    if (o->test && !same)
        TALLY_TRY(read_file(&test_file, o->test, tally_corpus_encoding(o, TALLY_TEST),
                            &other));
    TALLY_TRY(split_text(c, o, schema, file.at + file.skip, text.n, same ? text : other,
                         part));
    TALLY_TRY(tally_corpus_find_tokens(&c->tokens, o, schema, part));
    return encode(c, o, part);
}

/* The keys are appended as text, since parsing a large vocabulary again would take long. */
char *tally_corpus_print_schema(const tally_corpus *c)
{
    TALLY_SCOPED char *tokens = tally_tokens_print(&c->tokens);
    TALLY_SCOPED char *keys = json_dumps(c->split_keys, JSON_COMPACT);
    char *schema;

    if (!tokens || !keys) return NULL;
    *strrchr(tokens, '}') = ',';
    return asprintf(&schema, "%s%s", tokens, keys + 1) < 0 ? NULL : schema;
}

void tally_corpus_close(tally_corpus *c)
{
    tally_tokens_close(&c->tokens);
    tally_strbuf_close(&c->ids);
    json_decref(c->split_keys);
    *c = (tally_corpus){0};
}
