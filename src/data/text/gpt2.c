/* gpt2.c — reads a tokenizer in GPT-2's file format.
 *
 *     vocab.json     {"!": 0, "\"": 1, ..., "\u0120the": 262, ...}     each token's ID
 *     merges.txt     #version: 0.2                                     merges, in order
 *                    \u0120 t                                          of priority
 *                    h e
 *
 * Bytes are written as in alphabet.c. */

#include "data/text/gpt2.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/file.h"
#include "data/io/decoder.h"
#include "data/text/alphabet.h"
#include "data/text/lexicon.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static const size_t file_most = (size_t)256 << 20;

/* ---- vocab.json ---- */

/* words[i] <- the token with ID i, borrowed from json. */
static tally_status order_words(const char *name, json_t *json, const char **words)
{
    size_t count = json_object_size(json);
    const char *word;
    json_t *number;

    json_object_foreach(json, word, number)
    {
        json_int_t i = json_is_integer(number) ? json_integer_value(number) : -1;

        if (i < 0 || i >= (json_int_t)count || words[i])
            return TALLY_FAIL(
                FORMAT, "%s: the ID of \"%.40s\" is not a unique integer from 0 to %zu",
                name, word, count - 1);
        words[i] = word;
    }
    return TALLY_OK;
}

static tally_status read_words(tally_tokens *t, const char *name, tally_passage file)
{
    json_error_t error;
    json_auto_t *json = json_loadb(file.at, file.n, JSON_REJECT_DUPLICATES, &error);
    const size_t count = json_object_size(json);

    if (!json)
        return TALLY_FAIL(FORMAT, "%s:%d: invalid JSON: %s", name, error.line,
                          error.text);
    if (count == 0) return TALLY_FAIL(FORMAT, "%s holds no tokens", name);
    TALLY_SCOPED const char **words = tally_allocate(count, sizeof *words);

    if (!words) return TALLY_FAIL(MEMORY, "no memory for %zu tokens", count);
    TALLY_TRY(order_words(name, json, words));
    for (size_t i = 0; i < count; i++) {
        assert(words[i]); /* `count` distinct IDs below count fill every entry */
        TALLY_TRY(tally_tokens_add_spelled(t, tally_passage_of(words[i])));
    }
    const size_t byte = tally_tokens_missing_byte(t);

    if (byte == 256) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has no token for byte %02zx", name, byte);
}

/* ---- merges.txt ---- */

/* All owned. */
typedef struct merges {
    tally_lexicon tokens; /* by their bytes */
    bool *made; /* of each token: it is a byte, or the result of an earlier merge */
    tally_strbuf both; /* the bytes of the current merge */
} merges;

static tally_status make_index(merges *x, const tally_tokens *t)
{
    x->made = calloc(t->count, sizeof *x->made);
    if (!x->made) return TALLY_FAIL(MEMORY, "no memory for %zu tokens", t->count);
    for (uint32_t i = 0; i < t->count; i++) {
        TALLY_TRY(tally_lexicon_set(&x->tokens, tally_token_text(t, i), i));
        x->made[i] = tally_token_text(t, i).n == 1;
    }
    return TALLY_OK;
}

/* Parses one line such as "\u0120t he". */
static tally_status read_pair(tally_tokens *t, merges *x, tally_passage line,
                              const char *name, size_t number)
{
    const char *gap = memchr(line.at, ' ', line.n);
    const size_t left = gap ? (size_t)(gap - line.at) : line.n;

    x->both.n = 0;
    tally_alphabet_read((tally_passage){line.at, left}, &x->both);
    const size_t a = x->both.n;

    if (gap) tally_alphabet_read((tally_passage){gap + 1, line.n - left - 1}, &x->both);
    TALLY_TRY(tally_strbuf_status(&x->both));
    const tally_passage both = tally_strbuf_text(&x->both);
    const uint32_t first = tally_lexicon_find(&x->tokens, (tally_passage){both.at, a});
    const uint32_t second =
        tally_lexicon_find(&x->tokens, (tally_passage){both.at + a, both.n - a});
    const uint32_t joined = tally_lexicon_find(&x->tokens, both);

    if (!gap || first == TALLY_ABSENT || second == TALLY_ABSENT ||
        joined == TALLY_ABSENT)
        return TALLY_FAIL(FORMAT,
                          "%s:%zu: invalid merge: both parts and the result must be in "
                          "the vocabulary",
                          name, number);
    if (!x->made[first] || !x->made[second])
        return TALLY_FAIL(FORMAT,
                          "%s:%zu: a merge precedes the merges that create its parts",
                          name, number);
    x->made[joined] = true;
    return tally_bpe_add(&t->bpe, first, second, joined);
}

static tally_status read_pairs(tally_tokens *t, merges *x, const char *name,
                               tally_passage file)
{
    const char *p = file.at, *end = p + file.n;

    TALLY_TRY(make_index(x, t));
    for (size_t number = 1; p < end; number++) {
        const char *stop = memchr(p, '\n', (size_t)(end - p));
        size_t n = (size_t)((stop ? stop : end) - p);
        bool comments = number == 1 && n > 8 && memcmp(p, "#version", 8) == 0;

        if (n > 0 && p[n - 1] == '\r') n--;
        if (n > 0 && !comments)
            TALLY_TRY(read_pair(t, x, (tally_passage){p, n}, name, number));
        p = stop ? stop + 1 : end;
    }
    return TALLY_OK;
}

/* ---- both files ---- */

tally_status tally_gpt2_parse(tally_tokens *t, const char *names[2],
                              const tally_passage files[2])
{
    merges x = {0};

    *t = tally_tokens_empty(TALLY_BY_BPE);
    TALLY_TRY(read_words(t, names[0], files[0]));
    tally_status status = read_pairs(t, &x, names[1], files[1]);
    tally_lexicon_close(&x.tokens);
    tally_strbuf_close(&x.both);
    free(x.made);
    return status;
}

tally_status tally_gpt2_read(tally_tokens *t, const char *folder)
{
    char words[TALLY_PATH_MOST], pairs[TALLY_PATH_MOST];
    TALLY_SCOPED char *vocabulary = NULL, *list = NULL;
    const char *names[] = {words, pairs};
    tally_passage files[2];

    TALLY_TRY(tally_path(words, "%s/vocab.json", folder));
    TALLY_TRY(tally_path(pairs, "%s/merges.txt", folder));
    TALLY_TRY(tally_text_file_read(words, file_most, &vocabulary, &files[0].n));
    TALLY_TRY(tally_text_file_read(pairs, file_most, &list, &files[1].n));
    files[0].at = vocabulary;
    files[1].at = list;
    return tally_gpt2_parse(t, names, files);
}
