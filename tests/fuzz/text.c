/* text.c — any bytes as a text, as the vocabulary of a run, and as the files of GPT-2: what
 * is read can be written again, to the byte.
 *
 * Byte 0 chooses; vocab.json and merges.txt stand on either side of the first byte 00. */

#include "data/text/gpt2.h"
#include "data/text/tokens.h"
#include "fuzz.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* What is left to be written of a text. */
typedef struct rest {
    const tally_tokens *tokens;
    tally_passage text;
} rest;

static void take(void *context, const uint32_t *token, size_t n)
{
    rest *r = context;

    for (size_t i = 0; i < n; i++) {
        assert(token[i] < r->tokens->count);
        tally_passage part = tally_token_text(r->tokens, token[i]);

        assert(part.n > 0 && part.n <= r->text.n);
        assert(memcmp(part.at, r->text.at, part.n) == 0);
        r->text.at += part.n;
        r->text.n -= part.n;
    }
}

static void check_round_trip(const tally_tokens *t, tally_passage text)
{
    rest r = {t, text};
    tally_status status =
        tally_tokens_encode(t, "input", text, (tally_token_sink){take, &r});

    assert(status == TALLY_OK ||
           (status == TALLY_FORMAT && t->kind == TALLY_BY_CHARACTERS));
    assert(status || r.text.n == 0);
}

/* One that was read is printed and read again as the same. */
static void check_schema(const tally_tokens *t, tally_passage text)
{
    char *schema = tally_tokens_print(t), *other;
    tally_tokens again;

    assert(schema);
    assert(tally_tokens_parse(&again, schema) == TALLY_OK);
    assert(again.count == t->count);
    other = tally_tokens_print(&again);
    assert(other && strcmp(schema, other) == 0);
    check_round_trip(&again, text);
    tally_tokens_close(&again);
    free(schema);
    free(other);
}

static void check(tally_tokens *t, tally_status status, tally_passage text)
{
    assert(status == TALLY_OK || status == TALLY_FORMAT);
    if (status) {
        assert(*tally_error_sentence());
    } else {
        check_round_trip(t, text);
        check_schema(t, text);
    }
    tally_tokens_close(t);
}

static void check_files(tally_passage text)
{
    const char *gap = memchr(text.at, '\0', text.n), *names[] = {"words", "pairs"};
    size_t n = gap ? (size_t)(gap - text.at) : text.n;
    tally_passage files[] = {
        {text.at,                     n                         },
        {text.at + n + (gap != NULL), text.n - n - (gap != NULL)}
    };
    tally_tokens t;
    tally_status status = tally_gpt2_parse(&t, names, files);

    check(&t, status, text);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    if (count == 0) return 0;
    tally_passage text = {(const char *)bytes + 1, count - 1};
    char *schema = strndup(text.at, text.n);
    tally_tokens t;
    tally_status status;

    assert(schema);
    switch (bytes[0] % 5) {
    case TALLY_BY_CHARACTERS:
    case TALLY_BY_BYTES:
    case TALLY_BY_BPE:
        status = tally_tokens_learn(&t, (tally_token_kind)(bytes[0] % 5),
                                    256 + bytes[0] / 5, &text, 1);
        assert(status == TALLY_OK);
        if (t.count > 0)
            check(&t, status, text);
        else
            tally_tokens_close(&t);
        break;
    case 3:
        status = tally_tokens_parse(&t, schema);
        check(&t, status, text);
        break;
    default:
        check_files(text);
    }
    free(schema);
    return 0;
}
