/* Tokenizers round-trip every text exactly. */

#include "data/text/tokens.h"

#include "data/text/alphabet.h"
#include "data/text/gpt2.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>

enum { MOST = 4096 };

typedef struct heard {
    uint32_t token[MOST];
    size_t count;
} heard;

static void hear(void *context, const uint32_t *token, size_t n)
{
    heard *h = context;

    cr_assert(h->count + n <= MOST);
    memcpy(h->token + h->count, token, n * sizeof *token);
    h->count += n;
}

static void encode(const tally_tokens *t, const char *text, size_t n, heard *h)
{
    h->count = 0;
    expect_ok(tally_tokens_encode(t, "it", (tally_passage){text, n},
                                  (tally_token_sink){hear, h}));
}

/* Encodes and decodes; returns how many tokens it took. */
static size_t check_round_trip(const tally_tokens *t, const char *text, size_t n)
{
    static heard h;
    size_t at = 0;

    encode(t, text, n, &h);
    for (size_t i = 0; i < h.count; i++) {
        tally_passage part = tally_token_text(t, h.token[i]);

        cr_assert(part.n <= n - at && memcmp(text + at, part.at, part.n) == 0);
        at += part.n;
    }
    cr_assert(eq(sz, at, n));
    return h.count;
}

static const char speech[] =
    "First Citizen:\nBefore we proceed any further, hear me speak.\n\nAll:\nSpeak, "
    "speak.\n\nFirst Citizen:\nYou're all resolved rather to die than to famish?  They "
    "say 12 or 345 élèves; \xff\xfe\x80 \xe2\x82 are no characters.\n";

Test(tokens, of_each_kind_round_trip)
{
    for (int kind = TALLY_BY_CHARACTERS; kind <= TALLY_BY_BPE; kind++) {
        tally_passage text = {speech, sizeof speech}; /* with its NUL */
        tally_tokens t, again;

        expect_ok(tally_tokens_learn(&t, (tally_token_kind)kind, 280, &text, 1));
        size_t count = check_round_trip(&t, speech, sizeof speech);
        if (kind == TALLY_BY_BYTES) cr_assert(eq(sz, count, sizeof speech));
        if (kind == TALLY_BY_BPE) cr_assert(eq(sz, t.count, 280));
        char *schema = tally_tokens_print(&t);
        cr_assert(schema != NULL);
        expect_ok(tally_tokens_parse(&again, schema));
        cr_assert(eq(sz, again.count, t.count));
        cr_assert(eq(sz, check_round_trip(&again, speech, sizeof speech), count));
        free(schema);
        tally_tokens_close(&again);
        tally_tokens_close(&t);
    }
}

Test(tokens, bpe_encodes_any_bytes)
{
    tally_passage text = {speech, sizeof speech};
    tally_tokens t;
    unsigned char all[1024];
    uint32_t seed = 1;

    expect_ok(tally_tokens_learn(&t, TALLY_BY_BPE, 400, &text, 1));
    for (int round = 0; round < 100; round++) {
        for (size_t i = 0; i < sizeof all; i++) {
            seed = seed * 1664525 + 1013904223;
            all[i] = (unsigned char)(seed >> 24);
            if (round % 2) all[i] = (unsigned char)"ab cé'l 1"[all[i] % 10];
        }
        check_round_trip(&t, (const char *)all, sizeof all);
    }
    tally_tokens_close(&t);
}

/* "aaabdaaabac", with ties going to the smaller tokens: aa (4 times; of three a's the
 * first two merge), then ab (2), ... */
Test(tokens, bpe_merges_the_most_frequent_pair_first)
{
    tally_passage text = {"aaabdaaabac", 11};
    tally_tokens t;
    char words[3][8] = {""};

    expect_ok(tally_tokens_learn(&t, TALLY_BY_BPE, 259, &text, 1));
    cr_assert(eq(sz, t.count, 259));
    for (uint32_t i = 0; i < 3; i++) {
        tally_passage part = tally_token_text(&t, 256 + i);

        memcpy(words[i], part.at, part.n);
    }
    cr_assert(eq(str, words[0], "aa"));
    cr_assert(eq(str, words[1], "ab"));
    cr_assert(eq(str, words[2], "aaab"));
    cr_assert(eq(sz, check_round_trip(&t, text.at, text.n), 5)); /* aaab d aaab a c */
    tally_tokens_close(&t);
}

/* Without a repeated pair there is nothing to merge. */
Test(tokens, bpe_stops_when_no_pair_repeats)
{
    tally_passage text = {"abcdefg", 7};
    tally_tokens t;

    expect_ok(tally_tokens_learn(&t, TALLY_BY_BPE, 1000, &text, 1));
    cr_assert(eq(sz, t.count, 256));
    tally_tokens_close(&t);
}

/* ---- the files of GPT-2 ---- */

/* All bytes in GPT-2's order, then these tokens; IDs from 0. */
static char *write_words(const char *const *more)
{
    json_t *words = json_object();
    TALLY_SCOPED_STRBUF letter = {0};

    for (size_t i = 0; i < 256; i++) {
        char byte = (char)tally_alphabet_byte(i);

        tally_alphabet_write((tally_passage){&byte, 1}, &letter);
        json_object_set_new(words, letter.at, json_integer((json_int_t)i));
    }
    for (; *more; more++)
        json_object_set_new(words, *more,
                            json_integer((json_int_t)json_object_size(words)));
    char *text = json_dumps(words, 0);
    json_decref(words);
    return text;
}

static tally_status read_files(tally_tokens *t, const char *const *more,
                               const char *pairs)
{
    static const char *names[] = {"vocab.json", "merges.txt"};
    char *words = write_words(more);
    const tally_passage files[] = {
        {words, strlen(words)},
        {pairs, strlen(pairs)}
    };
    tally_status status = tally_gpt2_parse(t, names, files);

    free(words);
    return status;
}

Test(tokens, are_read_from_the_files_of_gpt2)
{
    static const char *const more[] = {"\u0120t", "he", "\u0120the", "<|end|>", NULL};
    static heard h;
    tally_tokens t;

    expect_ok(read_files(&t, more, "#version: 0.2\n\u0120 t\r\nh e\n\u0120t he\n"));
    cr_assert(eq(sz, t.count, 260));
    encode(&t, "the the<|end|>", 14, &h);
    cr_assert(eq(sz, h.count, 10)); /* t he _the < | e n d | > */
    cr_assert(eq(u32, h.token[1], 257));
    cr_assert(eq(u32, h.token[2], 258));
    check_round_trip(&t, speech, sizeof speech);
    tally_tokens_close(&t);
}

Test(tokens, that_do_not_fit_together_are_refused)
{
    static const char *const more[] = {"he", "the", NULL};
    const char *names[] = {"vocab.json", "merges.txt"};
    const tally_passage bad[] = {
        {"{\"a\": 1}", 8},
        {"",           0}
    };
    tally_tokens t;

    expect_fail(read_files(&t, more, "h e\nt h\n"), FORMAT,
                "merges.txt:2: invalid merge");
    tally_tokens_close(&t);
    expect_fail(read_files(&t, more, "t he\nh e\n"), FORMAT,
                "merges.txt:1: a merge precedes");
    tally_tokens_close(&t);
    expect_fail(tally_gpt2_parse(&t, names, bad), FORMAT, "the ID of \"a\"");
    tally_tokens_close(&t);
}
