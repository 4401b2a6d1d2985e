/* tokenize.c — turns records into token sequences.
 *
 *     text            [BOS] text EOS          all tokens but the first are counted
 *     conversation    in its chat format      the tokens of answers are counted
 *     pair            two conversations       data/pairs.h
 *
 * A sequence is cut to the length, and then after its last counted token.  A text is
 * instead divided into as many examples as it takes. */

#include "data/jsonl/tokenize.h"

#include "base/printable.h"
#include "base/scalar.h"
#include "data/pairs.h"
#include "data/text/tokenizer/settings.h"

#include <stdio.h>
#include <string.h>

enum { LEARNED_BYTES_MOST = 16 << 20, SPECIAL_TOKENS = 3 };

static const char *const answers[] = {"chosen", "rejected"};

/* ---- one example ---- */

static bool has_affix(tally_passage text, tally_passage affix, bool at_end)
{
    return text.n >= affix.n &&
           memcmp(text.at + (at_end ? text.n - affix.n : 0), affix.at, affix.n) == 0;
}

/* A text that spells out BOS or EOS gets no second one. */
static tally_status encode_text(tally_tokenizing *z, tally_passage text,
                                tally_strbuf *to)
{
    const tally_tokens *t = z->tokens;

    if (text.n == 0) return TALLY_OK;
    if (t->adds_bos && !has_affix(text, tally_token_text(t, t->bos), false))
        tally_strbuf_add(to, &t->bos, sizeof t->bos);
    TALLY_TRY(
        tally_encoder_run(&z->encoder, "\"text\"", text, true, tally_sink_into(to)));
    if (t->eos != TALLY_NO_TOKEN && !has_affix(text, tally_token_text(t, t->eos), true))
        tally_strbuf_add(to, &t->eos, sizeof t->eos);
    for (size_t i = 0; i < to->n / sizeof t->eos; i++)
        ((uint32_t *)to->at)[i] |= TALLY_COUNTED;
    return tally_strbuf_status(to);
}

tally_status tally_tokenizing_open_chat(tally_tokenizing *z, tally_example_kind kind)
{
    static const char *const formats[] = {[TALLY_EXAMPLE_MESSAGES] = "model",
                                          [TALLY_EXAMPLE_COMPLETION] = "plain",
                                          [TALLY_EXAMPLE_ALPACA] = "alpaca"};
    tally_chat *chat = &z->chat[kind];

    if (chat->tokens) return TALLY_OK;
    const tally_status status =
        tally_chat_open(chat, z->tokens, z->format ? z->format : formats[kind]);

    if (status) tally_chat_close(chat);
    return status;
}

/* Adds to the bits of *remarks. */
static tally_status encode(tally_tokenizing *z, tally_strbuf *to, unsigned *remarks)
{
    const tally_example *x = &z->example;

    to->n = 0;
    if (x->kind == TALLY_EXAMPLE_TEXT)
        return encode_text(z, x->talk.message->content, to);
    const tally_example_kind kind = z->format ? TALLY_EXAMPLE_MESSAGES : x->kind;
    tally_chat *chat = &z->chat[kind];

    z->lacks_chat = true;
    TALLY_TRY(tally_tokenizing_open_chat(z, kind));
    z->used_chats |= 1U << kind;
    z->lacks_chat = false;
    if (!z->first_chat) z->first_chat = chat;
    chat->mask = z->mask;
    TALLY_TRY(tally_chat_encode(chat, &z->encoder, x->talk, to));
    *remarks |= chat->remarks;
    return TALLY_OK;
}

/* Both answers count from the same token on, also if only one merges with the prompt's last. */
static void align_answers(tally_strbuf sequence[2])
{
    uint32_t *a = sequence[0].at, *b = sequence[1].at;
    const size_t n = tally_min(sequence[0].n, sequence[1].n) / sizeof *a;
    size_t i = 0;

    while (i < n && a[i] == b[i] && !(a[i] & TALLY_COUNTED))
        i++;
    if (i == n || !((a[i] | b[i]) & TALLY_COUNTED)) return;
    for (size_t side = 0; side < 2; side++) {
        uint32_t *token = sequence[side].at;

        for (size_t k = i;
             k < sequence[side].n / sizeof *a && !(token[k] & TALLY_COUNTED); k++)
            token[k] |= TALLY_COUNTED;
    }
}

static tally_status encode_record(tally_tokenizing *z, json_t *record,
                                  tally_example_counts *counts)
{
    unsigned remarks = 0;

    TALLY_TRY(tally_columns_apply(&z->columns, record));
    const bool is_pair = tally_example_is_pair(record);

    if (z->records == 0) z->are_pairs = is_pair;
    if (is_pair != z->are_pairs)
        return TALLY_FAIL(
            FORMAT,
            "this example %s \"chosen\" and \"rejected\", unlike the first; "
            "preference pairs cannot be mixed with other examples",
            is_pair ? "has" : "lacks");
    for (size_t side = 0; side <= is_pair; side++) {
        TALLY_TRY(
            tally_example_read(&z->example, record, is_pair ? answers[side] : NULL));
        TALLY_TRY(encode(z, &z->sequence[side], &remarks));
    }
    z->records++;
    if (is_pair) align_answers(z->sequence);
    for (size_t i = 0; i < TALLY_CHAT_REMARKS; i++)
        counts->remarks[i] += remarks >> i & 1;
    return TALLY_OK;
}

/* The length of token[0..n) up to its last counted token, which is never the first. */
static size_t useful(const uint32_t *token, size_t n)
{
    while (n > 1 && !(token[n - 1] & TALLY_COUNTED))
        n--;
    return n > 1 ? n : 0;
}

static void write_preview(const tally_tokens *t, const uint32_t *token, size_t n,
                          const char *what, size_t line, tally_strbuf *to)
{
    TALLY_SCOPED_STRBUF raw = {0};
    char head[256];
    bool marked = false, shown;

    snprintf(head, sizeof head,
             "the %s of line %zu has %zu tokens; the loss counts those in «»:\n", what,
             line, n);
    tally_strbuf_add_text(&raw, head);
    for (size_t i = 0; i < n; i++) {
        const tally_passage text = tally_token_text(t, tally_token_id(token[i]));
        const bool counted = token[i] & TALLY_COUNTED;

        if (counted != marked) tally_strbuf_add_text(&raw, counted ? "«" : "»");
        marked = counted;
        tally_strbuf_add(&raw, text.at, text.n);
    }
    tally_strbuf_add_text(&raw, "»\n");
    for (const char *p = raw.at, *end = p + raw.n; p && p < end;) {
        const size_t length = tally_printable_next(p, &shown);

        if (shown || *p == '\n' || *p == '\t')
            tally_strbuf_add(to, p, length);
        else
            tally_strbuf_add_text(to, "?");
        p += length;
    }
}

void tally_example_preview(const tally_tokens *t, tally_sequence example, size_t line,
                           tally_strbuf *to)
{
    size_t n = 0;

    while (n < example.count && !(example.token[n] & TALLY_RESTARTS))
        n++;
    write_preview(t, example.token, n, n < example.count ? "chosen example" : "example",
                  line, to);
    if (n < example.count)
        write_preview(t, example.token + n, example.count - n, "rejected example", line,
                      to);
}

/* side: 1 for the rejected sequence of a pair. */
static tally_status add_sequence(tally_tokenizing *z, uint32_t *token, size_t n,
                                 size_t side, const tally_record_reader *r,
                                 tally_example_counts *counts)
{
    token[0] &= ~TALLY_COUNTED;
    for (size_t i = 0; i < n; i++) {
        const uint32_t id = token[i] & ~TALLY_COUNTED;

        TALLY_TRY(tally_tokens_check(z->tokens, id, r->name));
        if (id == token[i]) continue;
        counts->counted++;
        counts->counted_bytes += tally_token_text(z->tokens, id).n;
    }
    if (!counts->examples) counts->first_line = r->line;
    if (side) token[0] |= TALLY_RESTARTS;
    tally_strbuf_add(&z->rows.array[TALLY_RAGGED_IDS], token, n * sizeof *token);
    return TALLY_OK;
}

static tally_status end_example(tally_tokenizing *z, size_t n,
                                tally_example_counts *counts)
{
    counts->examples++;
    counts->tokens += n;
    counts->longest = tally_max(counts->longest, n);
    counts->squared_inputs += (n - 1) * (n - 1);
    return tally_ragged_end_row(&z->rows, 0);
}

static tally_status keep(tally_tokenizing *z, const tally_record_reader *r,
                         tally_example_counts *counts)
{
    size_t n[2] = {0};
    bool is_empty = false, is_truncated = false, has_answers = true;

    for (size_t side = 0; side <= z->are_pairs; side++) {
        const uint32_t *token = z->sequence[side].at;
        const size_t all = useful(token, z->sequence[side].n / sizeof *token);

        n[side] = all > z->length ? useful(token, z->length) : all;
        counts->longest_read = tally_max(counts->longest_read, all);
        is_empty |= all == 0;
        is_truncated |= n[side] < all;
        has_answers &= n[side] > 0;
    }
    counts->empty += is_empty;
    if (is_empty) tally_row_list_add(&counts->empty_rows, r->name, r->line);
    counts->too_long += !is_empty && !has_answers;
    if (!has_answers) return TALLY_OK;
    counts->truncated += is_truncated;
    for (size_t side = 0; side <= z->are_pairs; side++)
        TALLY_TRY(add_sequence(z, z->sequence[side].at, n[side], side, r, counts));
    return end_example(z, n[0] + n[1], counts);
}

/* An example starts with the last token of the one before, so each token is predicted once. */
static tally_status keep_document(tally_tokenizing *z, const tally_record_reader *r,
                                  tally_example_counts *counts)
{
    uint32_t *token = z->sequence->at;
    const size_t all = z->sequence->n / sizeof *token;

    if (all < 2 || z->length < 2) return keep(z, r, counts);
    counts->divided += all > z->length;
    for (size_t first = 0; first + 1 < all; first += z->length - 1) {
        const size_t n = tally_min(all - first, z->length);

        TALLY_TRY(add_sequence(z, token + first, n, 0, r, counts));
        TALLY_TRY(end_example(z, n, counts));
    }
    return TALLY_OK;
}

/* ---- all records ---- */

/* Counts a record by its status.  One that is malformed is skipped, if the reader skips any. */
static tally_status count_record(const tally_record_reader *r, tally_status status)
{
    if (!status && r->rows.unusable) r->rows.unusable->usable++;
    if (tally_record_fail(r, status) != TALLY_FORMAT) return status;
    return tally_unusable_add(r->rows.unusable, r->name, r->line);
}

tally_status tally_tokenize_records(tally_tokenizing *z, tally_record_reader *r,
                                    tally_example_counts *counts)
{
    z->encoder.tokens = z->tokens;
    for (json_t *record;;) {
        TALLY_TRY(tally_record_next(r, &record));
        if (!record) return tally_ragged_flush(&z->rows);
        const tally_status status = encode_record(z, record, counts);

        json_decref(record);
        TALLY_TRY((z->lacks_chat ? tally_record_fail : count_record)(r, status));
        const bool divides =
            r->files.are_documents || (z->divides_texts && !z->are_pairs &&
                                       z->example.kind == TALLY_EXAMPLE_TEXT);

        if (!status) TALLY_TRY((divides ? keep_document : keep)(z, r, counts));
    }
}

void tally_tokenizing_close(tally_tokenizing *z)
{
    for (size_t i = 0; i < TALLY_EXAMPLE_TEXT; i++)
        tally_chat_close(&z->chat[i]);
    tally_ragged_close(&z->rows);
    tally_strbuf_close(&z->sequence[0]);
    tally_strbuf_close(&z->sequence[1]);
    tally_columns_close(&z->columns);
    tally_encoder_close(&z->encoder);
    tally_messages_close(&z->example.messages);
}

/* ---- a tokenizer for a new model ---- */

static tally_status collect_record(tally_example *x, json_t *record,
                                   tally_columns *columns, tally_strbuf *text)
{
    TALLY_TRY(tally_columns_apply(columns, record));
    const bool is_pair = tally_example_is_pair(record);

    for (size_t side = 0; side <= is_pair; side++) {
        TALLY_TRY(tally_example_read(x, record, is_pair ? answers[side] : NULL));
        for (size_t i = 0; i < x->talk.count; i++) {
            const tally_message *m = &x->talk.message[i];

            tally_strbuf_add(text, m->content.at, m->content.n);
            tally_strbuf_add_text(text, "\n");
        }
    }
    return TALLY_OK;
}

static tally_status collect_text(tally_record_reader *r, tally_example *x,
                                 tally_columns *columns, tally_strbuf *text)
{
    for (json_t *record; text->n < LEARNED_BYTES_MOST && !text->failed;) {
        TALLY_TRY(tally_record_next(r, &record));
        if (!record) break;
        const tally_status status = collect_record(x, record, columns, text);

        json_decref(record);
        TALLY_TRY(count_record(r, status));
    }
    return tally_strbuf_status(text);
}

tally_status tally_tokenizer_learn_from(tally_tokens *t, tally_record_reader *r,
                                        tally_columns *columns, size_t size)
{
    json_auto_t *settings =
        json_pack("{s:s, s:[s, s]}", "eos_token", "<|endoftext|>",
                  "additional_special_tokens", "<|im_start|>", "<|im_end|>");
    TALLY_SCOPED_STRBUF text = {0};
    tally_example x = {.alpaca_prompt = true};

    if (!settings) return TALLY_FAIL(MEMORY, "no memory for a tokenizer");
    const tally_status status = collect_text(r, &x, columns, &text);
    const tally_passage all = tally_strbuf_text(&text);

    tally_messages_close(&x.messages);
    TALLY_TRY(status);
    TALLY_TRY(tally_tokens_learn(t, TALLY_BY_BPE, size - SPECIAL_TOKENS, &all, 1));
    return tally_tokenizer_settings_apply(t, settings);
}
