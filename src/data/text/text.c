/* text.c — a text for language modeling (next-token prediction).
 *
 * With stride = length an epoch predicts each token once.  With stride = 1 a sample
 * starts at every token and batches draw from all of them, as in nanoGPT.  No training
 * sample extends into the validation or test split. */

#include "data/text/text.h"

#include "base/text.h"
#include "data/blocks/group.h"
#include "data/files/record.h"
#include "data/source.h"
#include "data/text/corpus.h"
#include "data/windows/large_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const tally_option options[] = {
    TALLY_OPTION(TEXT, tally_text, file, NULL, NULL, "the text file; required"),
    TALLY_OPTION(TEXT, tally_text, test, NULL, NULL,
                 "the test file; default: the last tenth of file"),
    TALLY_OPTION(REAL, tally_text, validate, "0", "[0, 0.5]",
                 "fraction of file held out for validation, before the test part"),
    TALLY_OPTION(CHOICE, tally_text, tokens, "chars", TALLY_TOKENS,
                 "tokenizer: characters, bytes, or byte pair encoding"),
    TALLY_OPTION(COUNT, tally_text, vocabulary, "0", "[0, 1000000]",
                 "vocabulary size for bpe, including the 256 bytes; 0: 1024"),
    TALLY_OPTION(
        TEXT, tally_text, bpe, NULL, NULL,
        "a tokenizer for the run to store: tokenizer.json, or a folder with it or with vocab.json and merges.txt"),
    TALLY_OPTION(
        TEXT, tally_text, pretrained, NULL, NULL,
        "folder of a pretrained model whose tokenizer is used; default: that of --model"),
    TALLY_OPTION(COUNT, tally_text, length, "0", "[0, 1000000]",
                 "sequence length in tokens; 0: the model's context length, or 64"),
    TALLY_OPTION(COUNT, tally_text, stride, "0", "[0, 1000000]",
                 "tokens between the starts of training sequences; 0: length"),
    TALLY_ENCODING_OPTION(tally_text, encoding, "file"),
    TALLY_ENCODING_OPTION(tally_text, test_encoding, "test"),
    TALLY_END,
};

typedef struct text {
    tally_windows of[3]; /* first: see data/windows/windows.h */
    tally_file_list files[3];
    tally_large_text large;
    const tally_text *options;
    char *schema; /* owned: with which the source was opened */
} text;

/* ---- a text that is read whole: one unit for all splits ---- */

/* The schema follows it. */
typedef struct summary {
    tally_window_counts of[3];
    uint64_t hash, classes;
} summary;

static tally_status build_whole(void *context, size_t unit, void *workspace,
                                tally_unit_writer *to)
{
    const text *t = context;
    TALLY_SCOPED_CORPUS c = {0};

    (void)unit, (void)workspace;
    TALLY_TRY(tally_corpus_read(&c, t->options, t->schema));
    TALLY_SCOPED char *schema = tally_corpus_print_schema(&c);
    const tally_passage ids = tally_strbuf_text(&c.ids);
    summary s = {.of[0].bytes = c.bytes,

                 .classes = tally_tokens_classes(&c.tokens)};

    if (!schema) return TALLY_FAIL(MEMORY, "no memory for the vocabulary");
    for (size_t i = 0; i < 3; i++) {
        const tally_block_array part = {ids.at + c.part[i].first * c.width,
                                        c.part[i].count * c.width};

        TALLY_TRY(
            tally_windows_write(&t->of[i], &c.tokens, part, c.width, to, &s.of[i]));
    }
    s.hash = XXH3_64bits_withSeed(ids.at, ids.n, s.of[TALLY_TRAIN].samples);
    tally_strbuf_add(tally_unit_summary(to), &s, sizeof s);
    tally_strbuf_add(tally_unit_summary(to), schema, strlen(schema) + 1);
    return TALLY_OK;
}

static tally_status read_whole(tally_source *s)
{
    text *t = s->inner;
    const tally_text *o = s->options;
    tally_input *in = &t->of[TALLY_TRAIN].input;
    const char *const texts[] = {t->schema, o->bpe, o->pretrained, o->encoding,
                                 o->test_encoding};
    const uint64_t numbers[] = {in->stamp,       t->of[TALLY_TEST].input.stamp,
                                o->test != NULL, (uint64_t)o->tokens,
                                o->vocabulary,   o->length,
                                o->stride,       (uint64_t)(o->validate * 0x1p53)};
    const uint64_t settings =
        tally_hash_texts(XXH3_64bits(numbers, sizeof numbers), texts, 5);
    uint64_t first = 0;

    if (tally_group_get()->local)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: with --shards local a text must be an uncompressed UTF-8 file",
            o->file);
    tally_ranges_add_files(&in->ranges,
                           (tally_file_range){TALLY_WHOLE_FILES, .files.count = 1,
                                              .bytes = in->file->bytes},
                           0);
    TALLY_TRY(tally_input_prepare(
        in, (tally_store_input){"whole text 2", settings, .build = build_whole,
                                .context = t, .transient = true}));
    const summary *all =
        (const void *)tally_store_index_of(in->store)->unit->summary.at;

    for (size_t i = 0; i < 3; first += all->of[i++].samples) {
        t->of[i].store = in->store;
        t->of[i].first = first;
        t->of[i].counts = all->of[i];
    }
    s->hash = all->hash;
    s->classes = all->classes;
    return tally_schema_record_units(s, (const char *)(all + 1), 0);
}

/* ---- any text ---- */

static tally_status read_text(tally_source *s)
{
    text *t = s->inner;
    const uint64_t unit_bytes = tally_recorded_unit_bytes(s->schema, &t->of->input);
    bool is_plain = false;

    if (unit_bytes) TALLY_TRY(tally_text_is_plain(s, &is_plain));
    if (!is_plain) return read_whole(s);
    TALLY_TRY(tally_large_text_prepare(&t->large, s, unit_bytes));
    TALLY_SCOPED char *schema = tally_tokens_print(&t->large.tokens);

    s->classes = tally_tokens_classes(&t->large.tokens);
    return tally_schema_record_units(s, schema, unit_bytes);
}

static tally_status check_samples(const tally_source *s)
{
    const tally_text *o = s->options;
    const text *t = s->inner;

    const struct {
        bool lacks;
        const char *file, *what;
    } parts[] = {
        {!s->train_count,                       o->file, "training"  },
        {o->validate > 0 && !s->validate_count, o->file, "validation"},
        {o->test && !s->test_count,             o->test, "testing"   },
    };

    for (int i = 0; i < 3; i++) {
        const size_t count = t->of[i].counts.tokens;

        if (!parts[i].lacks) continue;
        if (t->schema && *t->schema) /* the weights may depend on the length */
            return TALLY_FAIL(
                FORMAT,
                "%s gives %zu token%s, expected more than the run's sequence length %zu; use a longer text",
                parts[i].file, count, tally_text_plural(count), s->features);
        if (count < 2)
            return TALLY_FAIL(FORMAT, "%s has %zu token%s for %s, expected 2 or more",
                              parts[i].file, count, tally_text_plural(count),
                              parts[i].what);
        return TALLY_FAIL(FORMAT,
                          "%s has %zu tokens for %s, expected more than the sequence "
                          "length %zu; use --data.length %zu or less",
                          parts[i].file, count, parts[i].what, s->features, count - 1);
    }
    return TALLY_OK;
}

static tally_status check_options(const tally_text *o)
{
    if (!o->file)
        return TALLY_FAIL(OPTION,
                          "data text: file is required, such as text:file=FILE");
    if (o->pretrained && (o->bpe || o->vocabulary || o->tokens != TALLY_BY_CHARACTERS))
        return TALLY_FAIL(
            OPTION,
            "data text: the tokenizer is that of %s; remove --data.tokenizer, --data.vocabulary and --data.bpe",
            o->pretrained);
    if (o->vocabulary && (o->tokens != TALLY_BY_BPE || o->bpe))
        return TALLY_FAIL(OPTION,
                          "data text: vocabulary requires --data.tokenizer bpe");
    if (o->vocabulary && o->vocabulary < 256)
        return TALLY_FAIL(OPTION,
                          "data text: vocabulary=%" PRIu64
                          " is too small for the 256 byte "
                          "tokens",
                          o->vocabulary);
    return TALLY_OK;
}

static void summarize(tally_source *s)
{
    const tally_text *o = s->options;
    const tally_windows *of = s->inner;
    const size_t tokens =
        of[0].counts.tokens + of[1].counts.tokens + of[2].counts.tokens;
    const size_t bytes = of[0].counts.bytes + of[1].counts.bytes + of[2].counts.bytes;
    const size_t copies = o->test && strcmp(o->file, o->test) == 0 ? 2 : 1;
    const size_t rest =
        o->test ? of[TALLY_TEST].counts.tokens - s->test_count * s->features - 1 : 0;
    size_t used = 0;

    tally_text_append(
        s->note, sizeof s->note, &used,
        "%zu tokens of %.3g bytes, vocabulary size %zu, sequence length %zu",
        tokens / copies, (double)bytes / (double)tokens, s->classes, s->features);
    if (rest >= s->features)
        tally_text_append(s->note, sizeof s->note, &used,
                          "; left out: %zu tokens at the ends of the test file's parts",
                          rest);
    else if (rest)
        tally_text_append(s->note, sizeof s->note, &used,
                          "; left out: %zu token%s at the end of the test file, less "
                          "than a sequence",
                          rest, tally_text_plural(rest));
}

static tally_status open(tally_source *s)
{
    text *t = calloc(1, sizeof *t);

    s->inner = t;
    if (!t) return TALLY_FAIL(MEMORY, "no memory for a text");
    tally_text *o = s->options;

    TALLY_TRY(check_options(o));
    t->options = o;
    t->schema = s->schema ? strdup(s->schema) : NULL;
    if (s->schema && !t->schema)
        return TALLY_FAIL(MEMORY, "no memory for the vocabulary");
    tally_windows_begin(t->of, o->length, o->stride);
    for (size_t i = 0; i < 3; i++) {
        t->files[i] =
            (tally_file_list){i == TALLY_TEST && o->test ? &o->test : &o->file, 1};
        TALLY_TRY(tally_input_open(&t->of[i].input, &t->files[i]));
    }
    TALLY_TRY(tally_file_record_add(o->file, t->files, 1U << TALLY_TRAIN));
    TALLY_TRY(read_text(s));
    TALLY_TRY(tally_windows_publish(s));
    TALLY_TRY(check_samples(s));
    summarize(s);
    return TALLY_OK;
}

static void close(tally_source *s)
{
    text *t = s->inner;

    if (!t) return;
    for (size_t i = 0; i < 3; i++)
        tally_input_close(&t->of[i].input);
    tally_tokens_close(&t->large.tokens);
    free(t->schema);
    free(t);
}

const tally_source_ops tally_source_text = {
    .about =
        {.name = "text",
                .brief = "a text file for language modeling (next-token prediction)",
                .paper = "",
                .options = options,
                .options_size = sizeof(tally_text),
                .brings =
             "model=transformer\nprovides tokens\ndefines start tokens vocabulary"},
    .open = open,
    .fetch = tally_windows_fetch,
    .close = close,
};
