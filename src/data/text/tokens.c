/* tokens.c — the vocabulary of a language model, to and from JSON.
 *
 *     chars   {"tokens": "chars", "vocabulary": ["\n", " ", "!", 233]}
 *     bytes   {"tokens": "bytes"}
 *     bpe     {"tokens": "bpe", "vocabulary": ["!", "\"", ...], "pairs": [72, 101, 256]}
 *
 * A number in a character vocabulary is a NUL or a byte that is not UTF-8.  BPE tokens
 * are written as in alphabet.c, and each merge is three IDs: left, right, result. */

#include "data/text/tokens.h"

#include "base/allocation.h"
#include "base/locale/utf8.h"
#include "data/json.h"
#include "data/text/alphabet.h"
#include "data/text/characters.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdlib.h>
#include <string.h>

static const char *const kinds[] = {"chars", "bytes", "bpe"};

tally_tokens tally_tokens_empty(tally_token_kind kind)
{
    return (tally_tokens){.kind = kind,
                          .bos = TALLY_NO_TOKEN,
                          .eos = TALLY_NO_TOKEN,
                          .unknown = TALLY_NO_TOKEN};
}

/* What was appended to t->text since the last token becomes the next one. */
static tally_status end_token(tally_tokens *t)
{
    TALLY_TRY(tally_strbuf_status(&t->text));
    TALLY_TRY(tally_array_reserve(&t->end, &t->capacity, t->count + 1, sizeof *t->end));
    t->end[t->count++] = t->text.n;
    return TALLY_OK;
}

tally_status tally_tokens_add(tally_tokens *t, const char *bytes, size_t n)
{
    tally_strbuf_add(&t->text, bytes, n);
    return end_token(t);
}

tally_status tally_tokens_add_spelled(tally_tokens *t, tally_passage spelling)
{
    const size_t first = t->text.n;

    tally_alphabet_read(spelling, &t->text);
    if (t->text.n == first + 1)
        t->bpe.byte[((const uint8_t *)t->text.at)[first]] = (uint32_t)t->count;
    return end_token(t);
}

size_t tally_tokens_missing_byte(const tally_tokens *t)
{
    for (size_t i = 0; i < 256; i++) {
        const tally_passage text = tally_token_text(t, t->bpe.byte[i]);

        if (text.n != 1 || (unsigned char)*text.at != i) return i;
    }
    return 256;
}

tally_passage tally_token_text(const tally_tokens *t, uint32_t token)
{
    if (token >= t->count) return tally_passage_of(NULL);
    size_t first = token ? t->end[token - 1] : 0;

    return (tally_passage){(const char *)t->text.at + first, t->end[token] - first};
}

tally_token_type tally_token_type_of(const tally_tokens *t, uint32_t token)
{
    const unsigned flags = tally_tokenizer_flags(t->tokenizer, token);

    if (tally_token_text(t, token).n == 0) return TALLY_TOKEN_UNUSED;
    if (token == t->unknown) return TALLY_TOKEN_UNKNOWN;
    if (flags & TALLY_IS_SPECIAL) return TALLY_TOKEN_CONTROL;
    if (flags & TALLY_IS_ADDED) return TALLY_TOKEN_USER;
    return flags & TALLY_IS_BYTE ? TALLY_TOKEN_BYTE : TALLY_TOKEN_NORMAL;
}

uint32_t tally_tokens_find(const tally_tokens *t, const char *word)
{
    const tally_passage wanted = tally_passage_of(word);
    const tally_tokenizer *k = t->tokenizer;
    uint32_t token = TALLY_NO_TOKEN;

    for (size_t i = 0; k && i < 3 && token == TALLY_NO_TOKEN; i++)
        token = tally_lexicon_find(i < 2 ? &k->added[i].words : &k->spellings, wanted);
    for (uint32_t i = (uint32_t)t->count; token == TALLY_NO_TOKEN && i-- > 0;) {
        const tally_passage text = tally_token_text(t, i);

        if (text.n == wanted.n && memcmp(text.at, word, text.n) == 0) token = i;
    }
    return token;
}

bool tally_token_stops(const tally_tokens *t, uint32_t token)
{
    for (size_t i = 0; i < t->stops; i++)
        if (t->stop[i] == token) return true;
    return false;
}

size_t tally_tokens_classes(const tally_tokens *t)
{
    return t->model_vocabulary ? t->model_vocabulary : t->count;
}

tally_status tally_tokens_check(const tally_tokens *t, uint32_t token, const char *name)
{
    const tally_passage text = tally_token_text(t, token);

    if (token < tally_tokens_classes(t)) return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH, "%s: token %u (\"%.*s\") is outside the model's vocabulary of %zu",
        name, (unsigned)token, (int)(text.n < 40 ? text.n : 40), text.at,
        tally_tokens_classes(t));
}

/* ---- training ---- */

static tally_status add_character(tally_tokens *t, uint32_t code)
{
    uint8_t bytes[TALLY_UTF8_MAX];
    size_t n = 0;

    if (code >= TALLY_BROKEN)
        bytes[n++] = (uint8_t)(code - TALLY_BROKEN);
    else
        n = tally_utf8_write(bytes, code);
    t->number[code] = (uint32_t)t->count + 1;
    return tally_tokens_add(t, (const char *)bytes, n);
}

static tally_status open_numbers(tally_tokens *t)
{
    t->number = calloc(TALLY_CHARACTERS, sizeof *t->number);
    return t->number ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for characters");
}

static tally_status learn_characters(tally_tokens *t, const tally_passage *passages,
                                     size_t count)
{
    uint32_t code;

    TALLY_TRY(open_numbers(t));
    for (size_t i = 0; i < count; i++) {
        const char *p = passages[i].at, *end = p + passages[i].n;

        for (; p < end; t->number[code] = 1)
            p += tally_character_next(p, end, &code);
    }
    for (code = 0; code < TALLY_CHARACTERS; code++)
        if (t->number[code]) TALLY_TRY(add_character(t, code));
    return TALLY_OK;
}

static tally_status add_bytes(tally_tokens *t)
{
    for (size_t i = 0; i < 256; i++) {
        char byte = (char)(t->kind == TALLY_BY_BPE ? tally_alphabet_byte(i) : i);

        t->bpe.byte[(unsigned char)byte] = (uint32_t)i;
        TALLY_TRY(tally_tokens_add(t, &byte, 1));
    }
    return TALLY_OK;
}

/* Adds the token that a merge produces. */
static tally_status add_merged(tally_tokens *t, uint32_t left, uint32_t right)
{
    const tally_passage a = tally_token_text(t, left), b = tally_token_text(t, right);
    TALLY_SCOPED_STRBUF both = {0};

    tally_strbuf_add(&both, a.at, a.n);
    tally_strbuf_add(&both, b.at, b.n);
    TALLY_TRY(tally_strbuf_status(&both));
    return tally_tokens_add(t, both.at, both.n);
}

tally_status tally_tokens_learn(tally_tokens *t, tally_token_kind kind, size_t most,
                                const tally_passage *passages, size_t count)
{
    *t = tally_tokens_empty(kind);
    if (kind == TALLY_BY_CHARACTERS) return learn_characters(t, passages, count);
    TALLY_TRY(add_bytes(t));
    if (kind == TALLY_BY_BYTES) return TALLY_OK;
    TALLY_TRY(tally_bpe_learn(&t->bpe, passages[0].at, passages[0].n, most));
    for (size_t i = 0; i < t->bpe.pairs.count; i++) {
        uint64_t pair = t->bpe.pairs.key[i];

        TALLY_TRY(add_merged(t, (uint32_t)(pair >> 32), (uint32_t)pair));
    }
    return TALLY_OK;
}

/* ---- to JSON ---- */

static json_t *word_to_json(const tally_tokens *t, uint32_t token,
                            tally_strbuf *scratch)
{
    tally_passage text = tally_token_text(t, token);
    uint32_t code;

    if (t->kind == TALLY_BY_BPE)
        return json_string(tally_alphabet_write(text, scratch).at);
    tally_character_next(text.at, text.at + text.n, &code);
    if (code == 0 || code >= TALLY_BROKEN)
        return json_integer((unsigned char)text.at[0]);
    return json_stringn(text.at, text.n);
}

static json_t *words_to_json(const tally_tokens *t)
{
    TALLY_SCOPED_STRBUF scratch = {0};
    json_auto_t *words = json_array();

    for (uint32_t i = 0; i < t->count; i++)
        json_array_append_new(words, word_to_json(t, i, &scratch));
    return scratch.failed ? NULL : json_incref(words);
}

static json_t *pairs_to_json(const tally_bpe *b)
{
    json_t *pairs = json_array();

    for (size_t i = 0; i < b->pairs.count; i++) {
        json_array_append_new(pairs, json_integer((json_int_t)(b->pairs.key[i] >> 32)));
        json_array_append_new(pairs, json_integer((uint32_t)b->pairs.key[i]));
        json_array_append_new(pairs, json_integer(b->joined[i]));
    }
    return pairs;
}

json_t *tally_tokens_to_json(const tally_tokens *t)
{
    json_t *json = json_pack("{s:s}", "tokens", kinds[t->kind]);
    int bad = 0;

    if (t->kind != TALLY_BY_BYTES)
        bad |= json_object_set_new(json, "vocabulary", words_to_json(t));
    if (t->kind == TALLY_BY_BPE)
        bad |= json_object_set_new(json, "pairs", pairs_to_json(&t->bpe));
    if (bad) json_decref(json);
    return bad ? NULL : json;
}

/* ---- from JSON ---- */

static tally_status read_character(tally_tokens *t, const json_t *word)
{
    json_int_t byte = json_integer_value(word);
    size_t n = json_string_length(word);
    uint32_t code = byte ? TALLY_BROKEN + (uint32_t)byte : 0;

    if (json_is_string(word) && n > 0) {
        const char *text = json_string_value(word);

        if (tally_character_next(text, text + n, &code) != n) code = TALLY_CHARACTERS;
    } else if (!json_is_integer(word) || byte < 0 || byte > 255) {
        code = TALLY_CHARACTERS;
    }
    if (code >= TALLY_CHARACTERS || t->number[code])
        return TALLY_FAIL(FORMAT, "schema: token %zu is not a unique character",
                          t->count);
    return add_character(t, code);
}

static tally_status read_word(tally_tokens *t, const json_t *word)
{
    const tally_passage spelling = {json_string_value(word), json_string_length(word)};

    if (spelling.n) return tally_tokens_add_spelled(t, spelling);
    return TALLY_FAIL(FORMAT, "schema: token %zu is not a string", t->count);
}

/* Whether token of[2] is of[0] followed by of[1]. */
static bool is_concatenation(const tally_tokens *t, const json_int_t of[3])
{
    for (int i = 0; i < 3; i++)
        if (of[i] < 0 || of[i] >= (json_int_t)t->count) return false;
    tally_passage left = tally_token_text(t, (uint32_t)of[0]),
                  right = tally_token_text(t, (uint32_t)of[1]),
                  both = tally_token_text(t, (uint32_t)of[2]);

    return both.n == left.n + right.n && memcmp(both.at, left.at, left.n) == 0 &&
           memcmp(both.at + left.n, right.at, right.n) == 0;
}

static tally_status read_pairs(tally_tokens *t, const json_t *pairs)
{
    if (tally_tokens_missing_byte(t) < 256)
        return TALLY_FAIL(FORMAT, "schema: a byte has no token");
    for (size_t i = 0; i < json_array_size(pairs); i += 3) {
        json_int_t of[3];

        for (size_t k = 0; k < 3; k++) {
            const json_t *number = json_array_get(pairs, i + k);

            of[k] = json_is_integer(number) ? json_integer_value(number) : -1;
        }
        if (!is_concatenation(t, of))
            return TALLY_FAIL(FORMAT, "schema: merge %zu does not produce its token",
                              i / 3);
        TALLY_TRY(
            tally_bpe_add(&t->bpe, (uint32_t)of[0], (uint32_t)of[1], (uint32_t)of[2]));
    }
    return TALLY_OK;
}

tally_status tally_tokens_from_json(tally_tokens *t, const json_t *json)
{
    const json_t *words = json_object_get(json, "vocabulary");
    const char *name = tally_json_text_at(json, "tokens");

    *t = tally_tokens_empty(TALLY_BY_CHARACTERS);
    if (json_object_get(json, "count"))
        return TALLY_FAIL(
            UNSUPPORTED,
            "the run was trained on token IDs without a tokenizer; continue it with --init-from RUN --data.tokenizer PATH to store one");
    for (tally_token_kind kind = TALLY_BY_CHARACTERS; kind <= TALLY_BY_BPE; kind++)
        if (strcmp(name, kinds[kind]) == 0) t->kind = kind;
    if (strcmp(name, kinds[t->kind]) != 0)
        return TALLY_FAIL(FORMAT, "schema: the model was not trained on text");
    if (t->kind == TALLY_BY_BYTES) return add_bytes(t);
    if (t->kind == TALLY_BY_CHARACTERS) TALLY_TRY(open_numbers(t));
    for (size_t i = 0; i < json_array_size(words); i++) {
        const json_t *word = json_array_get(words, i);

        TALLY_TRY(t->kind == TALLY_BY_BPE ? read_word(t, word)
                                          : read_character(t, word));
    }
    if (t->count == 0) return TALLY_FAIL(FORMAT, "schema: the vocabulary is empty");
    if (t->kind == TALLY_BY_CHARACTERS) return TALLY_OK;
    return read_pairs(t, json_object_get(json, "pairs"));
}

void tally_tokens_close(tally_tokens *t)
{
    tally_strbuf_close(&t->text);
    free(t->end);
    free(t->number);
    free(t->folder);
    json_decref(t->chat_settings);
    tally_tokenizer_free(t->tokenizer);
    tally_bpe_close(&t->bpe);
    *t = (tally_tokens){0};
}
