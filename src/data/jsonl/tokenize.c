/* tokenize.c — turns the examples of a file into token sequences.
 *
 *     text            [BOS] text EOS          all tokens but the first are counted
 *     conversation    in its chat format      the tokens of answers are counted
 *
 * A sequence is cut to the length, and then after its last counted token. */

#include "data/jsonl/tokenize.h"

#include "base/printable.h"
#include "data/jsonl/objects.h"
#include "data/progress.h"
#include "data/sequences.h"
#include "data/text/tokenizer/settings.h"

#include <stdio.h>
#include <string.h>

enum { LEARNED_BYTES_MOST = 16 << 20, SPECIAL_TOKENS = 3 };

/* Puts the file and the line before the message of a failure. */
static tally_status at_line(tally_status status, const tally_objects *r)
{
    if (status != TALLY_FORMAT && status != TALLY_UNSUPPORTED) return status;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s:%zu: %s",
                      r->stream->name, r->line, tally_error_sentence());
}

/* ---- one example ---- */

static bool has_affix(tally_passage text, tally_passage affix, bool at_end)
{
    return text.n >= affix.n &&
           memcmp(text.at + (at_end ? text.n - affix.n : 0), affix.at, affix.n) == 0;
}

/* A text that spells out BOS or EOS gets no second one. */
static tally_status encode_text(tally_tokenizing *z, tally_passage text)
{
    const tally_tokens *t = z->tokens;
    tally_strbuf *to = &z->sequence;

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

static tally_status encode(tally_tokenizing *z, tally_example_counts *counts)
{
    static const char *const formats[] = {[TALLY_EXAMPLE_MESSAGES] = "model",
                                          [TALLY_EXAMPLE_COMPLETION] = "plain",
                                          [TALLY_EXAMPLE_ALPACA] = "alpaca"};
    const tally_example *x = &z->example;

    z->sequence.n = 0;
    if (x->kind == TALLY_EXAMPLE_TEXT) return encode_text(z, x->message->content);
    tally_chat *chat = &z->chat[x->kind];

    if (!chat->format)
        TALLY_TRY(
            tally_chat_open(chat, z->tokens, z->format ? z->format : formats[x->kind]));
    if (!z->first_chat) z->first_chat = chat;
    counts->without_system += tally_chat_drops_system(chat, x->message, x->count);
    return tally_chat_encode(chat, &z->encoder, x->message, x->count, &z->sequence);
}

/* The length of token[0..n) up to its last counted token, which is never the first. */
static size_t useful(const uint32_t *token, size_t n)
{
    while (n > 1 && !(token[n - 1] & TALLY_COUNTED))
        n--;
    return n > 1 ? n : 0;
}

static void write_preview(tally_tokenizing *z, const uint32_t *token, size_t n,
                          const tally_objects *r)
{
    TALLY_SCOPED_STRBUF raw = {0};
    char head[256];
    bool marked = false, shown;

    snprintf(head, sizeof head,
             "the example of line %zu has %zu tokens; the loss counts those in «»:\n",
             r->line, n);
    tally_strbuf_add_text(&raw, head);
    for (size_t i = 0; i < n; i++) {
        const tally_passage text =
            tally_token_text(z->tokens, token[i] & ~TALLY_COUNTED);
        const bool counted = token[i] & TALLY_COUNTED;

        if (counted != marked) tally_strbuf_add_text(&raw, counted ? "«" : "»");
        marked = counted;
        tally_strbuf_add(&raw, text.at, text.n);
    }
    tally_strbuf_add_text(&raw, "»\n");
    for (const char *p = raw.at, *end = p + raw.n; p && p < end;) {
        const size_t length = tally_printable_next(p, &shown);

        if (shown || *p == '\n' || *p == '\t')
            tally_strbuf_add(&z->preview, p, length);
        else
            tally_strbuf_add_text(&z->preview, "?");
        p += length;
    }
}

static tally_status keep(tally_tokenizing *z, const tally_objects *r,
                         tally_example_counts *counts)
{
    uint32_t *token = z->sequence.at;
    const size_t all = useful(token, z->sequence.n / sizeof *token);
    const size_t n = all > z->length ? useful(token, z->length) : all;

    if (all > counts->longest_read) counts->longest_read = all;
    counts->empty += all == 0;
    counts->too_long += all > 0 && n == 0;
    if (n == 0) return TALLY_OK;
    token[0] &= ~TALLY_COUNTED;
    for (size_t i = 0; i < n; i++) {
        const uint32_t id = token[i] & ~TALLY_COUNTED;

        TALLY_TRY(tally_tokens_check(z->tokens, id, r->stream->name));
        if (id == token[i]) continue;
        counts->counted++;
        counts->counted_bytes += tally_token_text(z->tokens, id).n;
    }
    if (z->used == 0) write_preview(z, token, n, r);
    counts->examples++;
    counts->truncated += n < all;
    counts->tokens += n;
    if (n > counts->longest) counts->longest = n;
    z->used += n;
    TALLY_TRY(tally_spool_add(z->token, token, n * sizeof *token));
    return tally_spool_add(z->start, &z->used, sizeof z->used);
}

/* ---- a file ---- */

tally_status tally_tokenize_file(tally_tokenizing *z, tally_stream *file,
                                 tally_example_counts *counts)
{
    const bool alpaca_prompt = !z->format || strcmp(z->format, "alpaca") == 0;
    tally_objects r = {.stream = file};

    z->encoder.tokens = z->tokens;
    for (json_t *record;;) {
        TALLY_TRY(tally_objects_next(&r, &record));
        if (!record) return tally_strbuf_status(&z->preview);
        tally_status status = tally_example_read(&z->example, record, alpaca_prompt);

        if (!status) status = encode(z, counts);
        json_decref(record);
        TALLY_TRY(at_line(status, &r));
        TALLY_TRY(keep(z, &r, counts));
        if (file->size)
            tally_progress_report((size_t)(r.bytes >> 20), (size_t)(file->size >> 20),
                                  "MiB are tokenized");
    }
}

void tally_tokenizing_close(tally_tokenizing *z)
{
    for (size_t i = 0; i < TALLY_EXAMPLE_TEXT; i++)
        tally_chat_close(&z->chat[i]);
    tally_strbuf_close(&z->preview);
    tally_strbuf_close(&z->sequence);
    tally_encoder_close(&z->encoder);
    tally_example_close(&z->example);
}

/* ---- a tokenizer for a new model ---- */

static tally_status collect_text(tally_stream *file, tally_example *x,
                                 tally_strbuf *text)
{
    tally_objects r = {.stream = file};

    for (json_t *record; text->n < LEARNED_BYTES_MOST && !text->failed;) {
        TALLY_TRY(tally_objects_next(&r, &record));
        if (!record) break;
        tally_status status = tally_example_read(x, record, true);

        for (size_t i = 0; !status && i < x->count; i++) {
            tally_strbuf_add(text, x->message[i].content.at, x->message[i].content.n);
            tally_strbuf_add_text(text, "\n");
        }
        json_decref(record);
        TALLY_TRY(at_line(status, &r));
    }
    return tally_strbuf_status(text);
}

tally_status tally_tokenizer_learn_from(tally_tokens *t, tally_stream *file,
                                        size_t size)
{
    json_auto_t *settings =
        json_pack("{s:s, s:[s, s]}", "eos_token", "<|endoftext|>",
                  "additional_special_tokens", "<|im_start|>", "<|im_end|>");
    TALLY_SCOPED_STRBUF text = {0};
    tally_example x = {0};

    if (!settings) return TALLY_FAIL(MEMORY, "no memory for a tokenizer");
    const tally_status status = collect_text(file, &x, &text);
    const tally_passage all = tally_strbuf_text(&text);

    tally_example_close(&x);
    TALLY_TRY(status);
    TALLY_TRY(tally_tokens_learn(t, TALLY_BY_BPE, size - SPECIAL_TOKENS, &all, 1));
    return tally_tokenizer_settings_apply(t, settings);
}
