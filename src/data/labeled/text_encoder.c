/* text_encoder.c — a text or a pair of texts as the token ids that a classifier reads.
 *
 *     BERT       [CLS] first [SEP] second [SEP]        the second has segment 1
 *     RoBERTa    <s> first </s> </s> second </s>
 *
 * A pair that is too long loses tokens of its longer text first, as in transformers. */

#include "data/labeled/text_encoder.h"

#include "base/scalar.h"
#include "data/labeled/padded.h"
#include "data/text/tokenizer/settings.h"
#include "data/text/tokenizer/tokenizer.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* RoBERTa's vocab.json and merges.txt do not say what surrounds a text. */
static void assume_roberta(tally_tokens *t)
{
    t->bos = tally_tokens_find(t, "<s>");
    t->eos = tally_tokens_find(t, "</s>");
    t->adds_bos = t->bos != TALLY_NO_TOKEN;
    t->adds_eos = t->eos != TALLY_NO_TOKEN;
    t->tokenizer->pair = (tally_pair_template){.separators = 2};
}

tally_status tally_text_encoder_open(tally_text_encoder *e, const char *folder,
                                     tally_text_schema *schema)
{
    tally_tokens *t = &e->tokens;
    char hash[sizeof schema->tokenizer];
    /* The hash is "VOCABULARY-SETTINGS"; a basic tokenizer has only the first part. */
    const bool is_basic = schema->has_basic_tokenizer;

    TALLY_TRY(is_basic ? tally_tokens_read_basic(t, folder)
                       : tally_tokens_read(t, folder));
    e->encoder.tokens = t;
    e->length = schema->length;
    if (!t->tokenizer->is_published) assume_roberta(t);
    if (!t->adds_bos || !t->adds_eos)
        return TALLY_FAIL(
            UNSUPPORTED,
            "the tokenizer in %s puts no tokens such as [CLS] and [SEP] around a text",
            folder);
    snprintf(hash, sizeof hash, "%016" PRIx64 "-%06" PRIx32, t->tokenizer->hash,
             tally_tokenizer_settings_hash(t->tokenizer->settings) >> 8);
    if (is_basic) hash[strcspn(hash, "-")] = '\0';
    if (*schema->tokenizer && strcmp(hash, schema->tokenizer) != 0)
        return TALLY_FAIL(
            MISMATCH,
            "the tokenizer in %s is not the one that the run was trained with", folder);
    memcpy(schema->tokenizer, hash, sizeof hash);
    return TALLY_OK;
}

static void truncate_parts(size_t n[2], size_t space)
{
    const size_t longer = n[0] > n[1] ? 0 : 1;

    if (n[0] + n[1] <= space) return;
    n[!longer] = tally_min(n[!longer], space / 2);
    n[longer] = space - n[!longer];
}

/* The n tokens that truncation leaves of text i. */
static const uint32_t *kept_tokens(const tally_text_encoder *e, size_t i, size_t n)
{
    const uint32_t *all = e->part[i].at;

    return n && e->encoder.tokens->tokenizer->truncates_left
               ? all + e->part[i].n / sizeof *all - n
               : all;
}

static void append(tally_strbuf *to, const uint32_t *token, size_t n, uint32_t segment)
{
    uint32_t *at = tally_strbuf_extend(to, n * sizeof *at);

    for (size_t i = 0; at && i < n; i++)
        at[i] = token[i] + segment * TALLY_SECOND_SEGMENT;
}

tally_status tally_text_encoder_run(tally_text_encoder *e, const tally_cell text[2],
                                    size_t texts, tally_strbuf *to)
{
    const tally_pair_template pair = e->encoder.tokens->tokenizer->pair;
    const size_t special = 2 + (texts == 2 ? pair.separators : 0);
    size_t n[2] = {0};

    if (texts == 2 && !pair.separators)
        return TALLY_FAIL(UNSUPPORTED,
                          "the model's tokenizer has no template for a pair of texts");
    for (size_t i = 0; i < texts; i++) {
        e->part[i].n = 0;
        tally_cell_copy(&text[i], &e->text);
        TALLY_TRY(tally_strbuf_status(&e->text));
        TALLY_TRY(tally_encoder_run(&e->encoder, "a text", tally_strbuf_text(&e->text),
                                    true, tally_sink_into(&e->part[i])));
        TALLY_TRY(tally_strbuf_status(&e->part[i]));
        n[i] = e->part[i].n / sizeof(uint32_t);
    }
    e->truncated += n[0] + n[1] + special > e->length;
    truncate_parts(n, e->length - special);
    append(to, &e->encoder.tokens->bos, 1, 0);
    append(to, kept_tokens(e, 0, n[0]), n[0], 0);
    for (size_t i = 2; i < special; i++)
        append(to, &e->encoder.tokens->eos, 1, 0);
    append(to, kept_tokens(e, 1, n[1]), n[1], pair.has_segments);
    append(to, &e->encoder.tokens->eos, 1, texts == 2 && pair.has_segments);
    return tally_strbuf_status(to);
}

void tally_text_encoder_close(tally_text_encoder *e)
{
    tally_encoder_close(&e->encoder);
    tally_tokens_close(&e->tokens);
    tally_strbuf_close(&e->text);
    tally_strbuf_close(&e->part[0]);
    tally_strbuf_close(&e->part[1]);
}

void tally_text_pad(const uint32_t *token, size_t n, size_t width, tally_real *row)
{
    for (size_t i = 0; i < n; i++)
        row[i] = (tally_real)token[i];
    for (size_t i = n; i < width; i++)
        row[i] = -1;
}
