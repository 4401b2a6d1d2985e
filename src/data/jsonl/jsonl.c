/* jsonl.c — examples for a language model: texts, prompts with their completions,
 * conversations or preference pairs, in any format that reader.c reads.
 *
 * The files are tokenized once, when the source opens, and the ranks of a machine map the
 * same tokens.  A token takes 4 bytes and an example 8, on disk if they are many. */

#include "base/text.h"
#include "data/holdout.h"
#include "data/jsonl/chat_schema.h"
#include "data/jsonl/summary.h"
#include "data/rows/version.h"
#include "data/sequences.h"
#include "data/source.h"
#include "data/text/chat/templates.h"
#include "data/text/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { VOCABULARY = 1024, VOCABULARY_LEAST = 259 };

typedef struct jsonl {
    char *train, *test, *validation, *tokenizer, *template, *encoding;
    char *columns, *ignore, *template_arguments, *templates, *mask;
    uint64_t vocabulary, length, micro_batch;
    int separator, quotes;
} jsonl;

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, jsonl, train, NULL, NULL,
        "the training examples: a JSON Lines, Parquet, Arrow or CSV file, a pattern with *, or "
        "a folder of those or of text files; required"),
    TALLY_OPTION(TEXT, jsonl, test, NULL, NULL,
                 "the test examples; default: those of a folder"),
    TALLY_OPTION(TEXT, jsonl, validation, NULL, NULL,
                 "the validation examples; default: those of a folder"),
    TALLY_OPTION(
        TEXT, jsonl, columns, NULL, NULL,
        "the column to read each key from, as in prompt=question+completion=answer"),
    TALLY_OPTION(TEXT, jsonl, ignore, NULL, NULL, "columns to leave out, joined by +"),
    TALLY_OPTION(
        TEXT, jsonl, tokenizer, NULL, NULL,
        "tokenizer.json or its folder; default: that of a pretrained model, or else a BPE "
        "learned from train"),
    TALLY_OPTION(
        COUNT, jsonl, vocabulary, "0", "[0, 1000000]",
        "vocabulary size of the learned BPE, including 256 bytes and 3 special tokens; 0: 1024"),
    TALLY_OPTION(
        TEXT, jsonl, template, NULL, NULL,
        "chat format of all examples with a prompt: model, a Jinja file, chatml, qwen3, llama2, "
        "llama3, llama3.1, mistral, mistral-nemo, zephyr, alpaca, roles or plain; default: the "
        "model's for messages, plain for prompts, alpaca for instructions"),
    TALLY_OPTION(
        TEXT, jsonl, template_arguments, NULL, NULL,
        "variables of the chat template, as in enable_thinking=false, joined by +, "
        "or a JSON object"),
    TALLY_OPTION(
        TEXT, jsonl, templates, NULL, NULL,
        "a folder whose chat templates replace the tokenizer's; default: that of "
        "the adapter's initial weights"),
    TALLY_OPTION(
        TEXT, jsonl, mask, NULL, NULL,
        "what the loss counts of a chat: answer, with its end-of-turn token; turn, "
        "also the separator after that; or all; default: answer"),
    TALLY_OPTION(
        COUNT, jsonl, length, "0", "[0, 1000000]",
        "tokens after which an example is truncated; 0: the model's context length, at "
        "most 2048 for a pretrained model"),
    TALLY_OPTION(
        COUNT, jsonl, micro_batch, "0", "[0, 16000000]",
        "tokens in a micro-batch, at least those of the longest example; 0: 512"),
    TALLY_OPTION(TEXT, jsonl, encoding, NULL, NULL,
                 "text encoding, such as windows-1252; default: UTF-8, or detected"),
    TALLY_OPTION(CHOICE, jsonl, separator, "auto", TALLY_SEPARATORS,
                 "field separator of a CSV file"),
    TALLY_OPTION(CHOICE, jsonl, quotes, "auto", TALLY_QUOTES, TALLY_QUOTES_HELP),
    TALLY_END,
};

typedef struct examples {
    tally_sequences sequences; /* first: see data/sequences.h */
    tally_spool token, start;
    tally_strbuf preview;
    bool is_legacy; /* data/rows/version.h */
} examples;

static size_t length_of(const jsonl *o)
{
    return o->length ? (size_t)o->length : TALLY_EXAMPLE_LENGTH;
}

static tally_status check_options(const jsonl *o)
{
    if (!o->train)
        return TALLY_FAIL(OPTION,
                          "data jsonl: train is required, such as jsonl:train=FILE");
    if (o->vocabulary && o->tokenizer)
        return TALLY_FAIL(
            OPTION, "data jsonl: the tokenizer is that of %s; remove --data.vocabulary",
            o->tokenizer);
    if (o->vocabulary && o->vocabulary < VOCABULARY_LEAST)
        return TALLY_FAIL(OPTION,
                          "data jsonl: vocabulary=%" PRIu64
                          " is too small for 256 bytes and 3 special tokens",
                          o->vocabulary);
    return TALLY_OK;
}

#define SCOPED_READER                                                                  \
    __attribute__((cleanup(tally_record_reader_close))) tally_record_reader
#define SCOPED_FILES                                                                   \
    __attribute__((cleanup(tally_example_files_close))) tally_example_files

static tally_record_reader reader_of(const tally_source *s, tally_file_list files,
                                     tally_unusable_rows *unusable)
{
    const jsonl *o = s->options;
    const tally_row_request request = {TALLY_ROWS_EXAMPLES,
                                       o->encoding,
                                       TALLY_HEADER_TRUE,
                                       o->separator,
                                       o->quotes,
                                       .may_be_one_column = true,
                                       .is_legacy =
                                           ((const examples *)s->inner)->is_legacy};

    return (tally_record_reader){files, .rows.request = request,
                                 .rows.unusable = unusable};
}

static tally_status open_tokenizer(const tally_source *s, tally_tokens *t,
                                   const tally_example_files *files,
                                   tally_columns *columns)
{
    const jsonl *o = s->options;
    tally_unusable_rows unusable = {0};
    SCOPED_READER r = reader_of(s, files->of[TALLY_TRAIN], &unusable);

    if (s->schema && *s->schema)
        return tally_tokens_parse_at(t, s->schema, o->tokenizer);
    if (o->tokenizer) return tally_tokens_read(t, o->tokenizer);
    if (strcmp(o->train, "-") == 0)
        return TALLY_FAIL(
            OPTION,
            "data jsonl: standard input cannot be read twice to learn a "
            "tokenizer; name one with --data.tokenizer PATH, or save the examples in a file");
    return tally_tokenizer_learn_from(
        t, &r, columns, o->vocabulary ? (size_t)o->vocabulary : VOCABULARY);
}

static tally_status read_split(const tally_source *s, tally_tokenizing *z,
                               tally_file_list files, tally_example_counts *counts)
{
    if (!files.count) return TALLY_OK;
    const char *path = files.path[0];
    SCOPED_READER r = reader_of(s, files, &counts->unusable);

    TALLY_TRY(tally_tokenize_records(z, &r, counts));
    TALLY_TRY(tally_unusable_check(&counts->unusable));
    counts->unquoted = r.rows.counts.unquoted;
    if (counts->examples) return TALLY_OK;
    if (counts->too_long)
        return TALLY_FAIL(
            FORMAT,
            "%s: no example has an answer within its first %zu token%s; the longest "
            "has %zu, so use --data.length %zu",
            path, z->length, tally_text_plural(z->length), counts->longest_read,
            counts->longest_read);
    return TALLY_FAIL(FORMAT, "%s has no examples%s", path,
                      counts->empty ? " with a text or an answer" : "");
}

static tally_status read_splits(tally_source *s, tally_tokens *t, tally_tokenizing *z,
                                tally_example_counts counts[3])
{
    const jsonl *o = s->options;
    const tally_chat_options chat = {o->template, o->templates, o->template_arguments,
                                     o->mask};
    SCOPED_FILES files = {0};
    const char *const paths[] = {o->train, o->validation, o->test};
    const bool is_legacy = ((const examples *)s->inner)->is_legacy;

    TALLY_TRY(tally_columns_open(&z->columns, o->columns, o->ignore));
    TALLY_TRY(tally_example_files_find(&files, paths, is_legacy));
    TALLY_TRY(open_tokenizer(s, t, &files, &z->columns));
    if (!is_legacy && !t->chat_is_guessed)
        TALLY_TRY(tally_chat_record(t, "decodes_calls", json_true()));
    TALLY_TRY(tally_chat_schema_begin(t, z, &chat));
    for (size_t i = 0; i < 3; i++) {
        const tally_split split = tally_stored_splits[i];

        TALLY_TRY(read_split(s, z, files.of[split], &counts[split]));
    }
    TALLY_TRY(tally_columns_check(&z->columns, o->train));
    s->classes = tally_tokens_classes(t);
    tally_examples_summarize(s, z, &files, counts,
                             o->test && strcmp(*files.of[TALLY_TRAIN].path,
                                               *files.of[TALLY_TEST].path) == 0);
    return tally_chat_schema_finish(t, z, &chat);
}

/* ---- opening ---- */

static void publish(tally_source *s, size_t longest)
{
    const jsonl *o = s->options;
    examples *x = s->inner;

    s->features = 1;
    if (!s->validate_count)
        s->label_bytes[TALLY_VALIDATE] = s->label_bytes[TALLY_TRAIN];
    x->sequences = (tally_sequences){.token = x->token.pages.at,
                                     .start = x->start.pages.at,
                                     .length = length_of(o),
                                     .longest = longest,
                                     .micro_batch = (size_t)o->micro_batch,
                                     .preview = x->preview.at};
}

static tally_status read(tally_source *s, tally_tokens *t, tally_tokenizing *z)
{
    examples *x = s->inner;
    tally_example_counts c[3] = {0};
    json_auto_t *earlier =
        s->schema ? json_loads(s->schema, JSON_ALLOW_NUL, NULL) : NULL;
    size_t longest = 0;

    x->is_legacy = tally_reader_is_legacy(earlier);
    TALLY_TRY(tally_spool_add(&x->start, &z->used, sizeof z->used));
    TALLY_TRY(read_splits(s, t, z, c));
    TALLY_TRY(tally_spool_finish(&x->token));
    TALLY_TRY(tally_spool_finish(&x->start));
    x->preview = z->preview;
    z->preview = (tally_strbuf){0};
    s->train_count = c[TALLY_TRAIN].examples;
    s->validate_count = c[TALLY_VALIDATE].examples;
    s->test_count = c[TALLY_TEST].examples;
    for (size_t i = 0; i < 3; i++) {
        s->label_bytes[i] =
            c[i].counted ? (double)c[i].counted_bytes / (double)c[i].counted : 0;
        if (c[i].longest > longest) longest = c[i].longest;
    }
    s->hash =
        XXH3_64bits_withSeed(x->start.pages.at, x->start.pages.bytes, s->train_count);
    s->hash = XXH3_64bits_withSeed(x->token.pages.at, x->token.pages.bytes, s->hash);
    publish(s, longest);
    TALLY_SCOPED char *tokens = tally_tokens_print(t);
    json_auto_t *schema = tokens ? json_loads(tokens, JSON_ALLOW_NUL, NULL) : NULL;

    if (!x->is_legacy) tally_reader_set_version(schema);
    free(s->schema);
    s->schema = json_dumps(schema, JSON_COMPACT);
    return s->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the vocabulary");
}

static tally_status open(tally_source *s)
{
    examples *x = s->inner = calloc(1, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for examples");
    TALLY_TRY(check_options(s->options));
    tally_tokens t = {0};
    tally_tokenizing z = {.tokens = &t,
                          .length = length_of(s->options),
                          .token = &x->token,
                          .start = &x->start};
    tally_status status = read(s, &t, &z);

    tally_tokenizing_close(&z);
    tally_tokens_close(&t);
    return status;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    (void)s, (void)split, (void)rows, (void)n, (void)x, (void)label;
    return TALLY_FAIL(
        UNSUPPORTED,
        "data jsonl has examples of different lengths, but samples of one size are needed here");
}

static void close(tally_source *s)
{
    examples *x = s->inner;

    if (!x) return;
    tally_spool_close(&x->token);
    tally_spool_close(&x->start);
    tally_strbuf_close(&x->preview);
    free(x);
    s->inner = NULL;
}

/* ---- sharing between processes ---- */

static char *lend(const tally_source *s)
{
    const examples *x = s->inner;
    json_auto_t *handle = json_pack(
        "[o, o, I, I, I, I, f, f, I, f]", tally_shared_array_export(&x->token.pages),
        tally_shared_array_export(&x->start.pages), (json_int_t)s->train_count,
        (json_int_t)s->test_count, (json_int_t)s->classes,
        (json_int_t)x->sequences.longest, s->label_bytes[TALLY_TRAIN],
        s->label_bytes[TALLY_TEST], (json_int_t)s->validate_count,
        s->label_bytes[TALLY_VALIDATE]);

    return json_dumps(handle, JSON_COMPACT);
}

static size_t count_at(const json_t *handle, size_t i)
{
    return (size_t)json_integer_value(json_array_get(handle, i));
}

static tally_status borrow(tally_source *s, const char *text)
{
    examples *x = s->inner = calloc(1, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for examples");
    json_auto_t *handle = json_loads(text, 0, NULL);

    TALLY_TRY(tally_shared_array_attach(&x->token.pages, json_array_get(handle, 0)));
    TALLY_TRY(tally_shared_array_attach(&x->start.pages, json_array_get(handle, 1)));
    s->train_count = count_at(handle, 2);
    s->test_count = count_at(handle, 3);
    s->classes = count_at(handle, 4);
    s->label_bytes[TALLY_TRAIN] = json_number_value(json_array_get(handle, 6));
    s->label_bytes[TALLY_TEST] = json_number_value(json_array_get(handle, 7));
    s->validate_count = count_at(handle, 8);
    s->label_bytes[TALLY_VALIDATE] = json_number_value(json_array_get(handle, 9));
    publish(s, count_at(handle, 5));
    return TALLY_OK;
}

const tally_source_ops tally_source_jsonl = {
    .about =
        {.name = "jsonl",
                .brief =
             "texts, chats or preference pairs for a language model, in JSON Lines, Parquet, Arrow or CSV",
                .paper = "",
                .options = options,
                .options_size = sizeof(jsonl),
                .brings = TALLY_HOLDS_OUT
         "model=transformer\n"
         "provides tokens sequences\n"
         "rejects task: its examples differ in length, which only supervised training handles\n"
         "rejects augment: its examples are token sequences"},
    .open = open,
    .fetch = fetch,
    .close = close,
    .lend = lend,
    .borrow = borrow,
};
