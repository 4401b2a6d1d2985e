/* labeled_text.c — texts or pairs of texts with a class or a number each, for a classifier.
 *
 *     labeled_text:train=reviews.csv,label=sentiment
 *     labeled_text:train=pairs.jsonl,text=question+answer,target=score
 *
 * The files are tokenized once, when the source opens.  A token takes 4 bytes. */

#include "base/printable.h"
#include "base/text.h"
#include "data/holdout.h"
#include "data/labeled/text_columns.h"
#include "data/labeled/text_encoder.h"
#include "data/progress.h"
#include "data/source.h"
#include "data/tabular/csv/dialect.h"
#include "data/text/characters.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { DEFAULT_LENGTH = 512, SHOWN_CLASSES = 6 };

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, tally_labeled_text, train, NULL, NULL,
        "the training texts: a CSV, JSON Lines, Parquet or Arrow file, a pattern with *, or a folder of those; required"),
    TALLY_OPTION(TEXT, tally_labeled_text, test, NULL, NULL,
                 "the test texts; default: those of a folder"),
    TALLY_OPTION(
        TEXT, tally_labeled_text, text, NULL, NULL,
        "the column with the text, or a pair as in question+answer; default: the evident one"),
    TALLY_OPTION(
        TEXT, tally_labeled_text, label, NULL, NULL,
        "column with the class labels: its name, or its number from 1; default: label"),
    TALLY_OPTION(TEXT, tally_labeled_text, target, NULL, NULL,
                 "instead of label: column with the regression target"),
    TALLY_OPTION(
        COUNT, tally_labeled_text, length, "0", "[0, 65536]",
        "tokens after which a text is truncated; 0: as many as the model takes"),
    TALLY_OPTION(TEXT, tally_labeled_text, tokenizer, NULL, NULL,
                 "the folder of the tokenizer; default: that of the model"),
    TALLY_OPTION(CHOICE, tally_labeled_text, header, "auto", TALLY_HEADERS,
                 "whether the file has a header line"),
    TALLY_OPTION(CHOICE, tally_labeled_text, separator, "auto", TALLY_SEPARATORS,
                 "field separator"),
    TALLY_OPTION(TEXT, tally_labeled_text, encoding, NULL, NULL,
                 "text encoding, such as windows-1251; default: UTF-8, or detected"),
    TALLY_OPTION(COUNT, tally_labeled_text, classes_most, "1000", "[2, 65536]",
                 "maximum number of distinct labels; more are an error"),
    TALLY_END,
};

/* The training set, then the test set. */
typedef struct texts {
    tally_strbuf tokens; /* uint32_t */
    tally_strbuf ends;   /* size_t: of each text */
    tally_strbuf labels; /* int32_t */
} texts;

typedef struct reading {
    tally_source *source;
    tally_text_schema schema;
    tally_text_encoder encoder;
    tally_strbuf targets; /* double: of a regression */
    size_t rows, incomplete;
    bool learns; /* the classes, or the scale of the target */
} reading;

static void close_reading(reading *r)
{
    tally_text_schema_close(&r->schema);
    tally_text_encoder_close(&r->encoder);
    tally_strbuf_close(&r->targets);
}

/* ---- labels ---- */

static tally_status read_class(reading *r, tally_place place, const char *word,
                               int32_t *label)
{
    tally_labels *classes = &r->schema.target.words;
    uint64_t index;

    if (*word == '[' && strchr(word, ','))
        return tally_refuse(place, "label %s is a list, but a text has one class",
                            word);
    if (!classes->closed) return tally_labels_take(classes, place, word, label);
    *label = tally_labels_find(classes, word);
    if (*label < 0 && r->schema.has_aliases && tally_text_count(word, &index) &&
        index < classes->count)
        *label = (int32_t)index;
    if (*label >= 0) return TALLY_OK;
    return tally_refuse(place, "label %s is not among the %zu classes of training",
                        word, classes->count);
}

static tally_status read_label(reading *r, tally_place place, const tally_cell *cell,
                               int32_t *label)
{
    char word[TALLY_WORD_MOST];
    double value;

    TALLY_TRY(tally_cell_string(cell, place, false, word, &(bool){false}));
    if (r->schema.target.kind == TALLY_CATEGORY)
        return read_class(r, place, word, label);
    char *comma = strchr(word, '.') ? NULL : strchr(word, ',');

    /* 1,234 could be either. */
    if (comma && (strlen(comma) != 4 || *word == '0')) *comma = '.';
    if (tally_decimal(word, &value) || fabs(value) > 1e100)
        return tally_refuse(place, "target %s is not a number", word);
    tally_strbuf_add(&r->targets, &value, sizeof value);
    return tally_strbuf_status(&r->targets);
}

static tally_status finish_training_labels(reading *r, const char *file)
{
    const texts *x = r->source->inner;
    tally_column *target = &r->schema.target;

    target->name = strdup(r->schema.name[TALLY_LABEL_COLUMN]);
    if (!target->name) return TALLY_FAIL(MEMORY, "no memory for a name");
    if (target->kind == TALLY_NUMBER) {
        tally_target_measure(target, r->targets.at, r->rows);
        return TALLY_OK;
    }
    if (target->words.count < 2)
        return TALLY_FAIL(
            FORMAT, "%s: all rows have the same label, expected two or more", file);
    return tally_labels_end(&target->words, x->labels.at, r->rows);
}

/* ---- files ---- */

static tally_status read_row(reading *r, const tally_text_table *t, const size_t at[3])
{
    texts *x = r->source->inner;
    const tally_passage word =
        tally_trim_start(tally_text_cell(t->row, at[TALLY_LABEL_COLUMN]));
    const tally_cell cell = {word.at, (uint32_t)word.n};
    const tally_place place = {t->file, "column", tally_text_line(t),
                               at[TALLY_LABEL_COLUMN] + 1};
    int32_t label = 0;

    if (word.n == 0 || tally_cell_is_one_of(&cell, "NA+N/A+NaN+nan+?") ||
        tally_trim_start(tally_text_cell(t->row, at[0])).n == 0) {
        r->incomplete++;
        return TALLY_OK;
    }
    TALLY_TRY(read_label(r, place, &cell, &label));
    TALLY_TRY(tally_text_encoder_run(&r->encoder, t, at, r->schema.texts, &x->tokens));
    tally_strbuf_add(&x->ends, &(size_t){x->tokens.n / sizeof(uint32_t)},
                     sizeof(size_t));
    tally_strbuf_add(&x->labels, &label, sizeof label);
    r->rows++;
    TALLY_TRY(tally_strbuf_status(&x->ends));
    return tally_strbuf_status(&x->labels);
}

static tally_status read_file(reading *r, const char *path)
{
    __attribute__((cleanup(tally_text_table_close))) tally_text_table t = {0};
    tally_source *s = r->source;
    size_t at[3];

    TALLY_TRY(tally_text_table_open(&t, path, s->options, &r->schema, true));
    TALLY_TRY(tally_text_columns_find(at, &t, s->options, &r->schema, true));
    if (!*s->note)
        tally_text_columns_describe(at, &t, r->schema.texts, s->note,
                                    sizeof s->note / 2);
    for (;;) {
        TALLY_TRY(tally_text_table_next(&t));
        if (!t.row) return TALLY_OK;
        TALLY_TRY(read_row(r, &t, at));
    }
}

static tally_status read_files(reading *r, const tally_file_list *files, size_t *count)
{
    const size_t before = r->rows;

    for (size_t i = 0; i < files->count; i++) {
        TALLY_TRY(read_file(r, files->path[i]));
        tally_progress_report(i + 1, files->count, "files are tokenized");
    }
    *count = r->rows - before;
    if (*count || !files->count) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has no row with both a text and a label",
                      files->path[0]);
}

static tally_status read_splits(reading *r)
{
    __attribute__((cleanup(tally_example_files_close))) tally_example_files train = {0};
    __attribute__((cleanup(tally_example_files_close))) tally_example_files test = {0};
    tally_source *s = r->source;
    const tally_labeled_text *o = s->options;

    TALLY_TRY(tally_example_files_find(&train, o->train));
    TALLY_TRY(read_files(r, &train.train, &s->train_count));
    if (r->learns) TALLY_TRY(finish_training_labels(r, o->train));
    if (o->test) TALLY_TRY(tally_example_files_find(&test, o->test));
    return read_files(r,
                      !o->test          ? &train.test
                      : test.test.count ? &test.test
                                        : &test.train,
                      &s->test_count);
}

/* ---- opening ---- */

static tally_status begin(reading *r)
{
    const tally_labeled_text *o = r->source->options;
    tally_text_schema *schema = &r->schema;

    if (!o->train)
        return TALLY_FAIL(
            OPTION,
            "data labeled_text: train is required, such as labeled_text:train=FILE");
    if (!o->tokenizer)
        return TALLY_FAIL(
            OPTION,
            "data labeled_text needs the tokenizer of a published model, such as --model distilbert/distilbert-base-uncased");
    if (o->label && o->target)
        return TALLY_FAIL(
            OPTION,
            "data labeled_text: label is for classification and target for regression: give only one");
    TALLY_TRY(tally_text_schema_parse(schema, r->source->schema));
    if (o->length || !schema->length)
        schema->length = o->length ? (size_t)o->length : DEFAULT_LENGTH;
    if (schema->length < TALLY_MIN_TEXT_LENGTH)
        return TALLY_FAIL(OPTION, "data labeled_text: length=%zu is less than %d",
                          schema->length, TALLY_MIN_TEXT_LENGTH);
    r->learns = schema->target.kind == TALLY_IGNORED;
    if (r->learns)
        schema->target = (tally_column){
            .kind = o->target ? TALLY_NUMBER : TALLY_CATEGORY,
            .words = {
                      .most = (size_t)o->classes_most, .words = true, .as_typed = true}
        };
    if (schema->target.kind == TALLY_NUMBER ? o->label : o->target)
        return TALLY_FAIL(FORMAT, "the model predicts %s; use %s",
                          o->label ? "a number" : "classes",
                          o->label ? "--target" : "--label");
    return tally_text_encoder_open(&r->encoder, o->tokenizer, schema);
}

static void summarize(const reading *r)
{
    tally_source *s = r->source;
    const size_t tokens = ((const texts *)s->inner)->tokens.n / sizeof(uint32_t);
    size_t used = strlen(s->note);
    char name[TALLY_WORD_MOST];

    tally_text_append(s->note, sizeof s->note, &used, "; %zu training rows",
                      s->train_count);
    if (s->test_count)
        tally_text_append(s->note, sizeof s->note, &used, ", %zu test rows",
                          s->test_count);
    tally_text_append(s->note, sizeof s->note, &used, ", %.0f tokens on average",
                      (double)tokens / (double)r->rows);
    if (r->encoder.truncated)
        tally_text_append(s->note, sizeof s->note, &used,
                          "; %zu truncated to %zu tokens", r->encoder.truncated,
                          s->features);
    if (r->incomplete)
        tally_text_append(s->note, sizeof s->note, &used,
                          "; dropped: %zu row%s without a text or a label",
                          r->incomplete, tally_text_plural(r->incomplete));
    if (s->classes > 1)
        tally_text_append(s->note, sizeof s->note, &used, "; %zu classes:", s->classes);
    for (size_t i = 0; s->classes > 1 && i < s->classes && i <= SHOWN_CLASSES; i++) {
        tally_labels_name(&r->schema.target.words, i, name);
        tally_text_append(s->note, sizeof s->note, &used, "%s %.40s", i ? "," : "",
                          i < SHOWN_CLASSES ? name : "...");
    }
    tally_printable_make(s->note);
}

static tally_status read_source(reading *r)
{
    tally_source *s = r->source;
    texts *x = s->inner = calloc(1, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for texts");
    TALLY_TRY(begin(r));
    TALLY_TRY(read_splits(r));
    const tally_column *target = &r->schema.target;

    for (size_t i = 0; target->kind == TALLY_NUMBER && i < r->rows; i++)
        ((int32_t *)x->labels.at)[i] =
            tally_target_label(target, ((const double *)r->targets.at)[i]);
    s->features = s->shape[2] = r->schema.length;
    s->classes = target->kind == TALLY_NUMBER ? 1 : target->words.count;
    s->hash = XXH3_64bits_withSeed(x->tokens.at, x->tokens.n, s->train_count);
    s->hash = XXH3_64bits_withSeed(x->labels.at, x->labels.n, s->hash);
    summarize(r);
    free(s->schema);
    s->schema = tally_text_schema_print(&r->schema);
    return s->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the classes");
}

static tally_status open(tally_source *s)
{
    reading r = {s};
    const tally_status status = read_source(&r);

    close_reading(&r);
    return status;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const texts *all = s->inner;
    const size_t *end = all->ends.at, skip = split == TALLY_TEST ? s->train_count : 0;

    TALLY_TRY(tally_source_check_rows(
        s, rows, n, split == TALLY_TEST ? s->test_count : s->train_count));
    for (size_t i = 0; i < n; i++) {
        const size_t row = skip + (size_t)rows[i], first = row ? end[row - 1] : 0;

        tally_text_pad((const uint32_t *)all->tokens.at + first, end[row] - first,
                       s->features, x + i * s->features);
        label[i] = ((const int32_t *)all->labels.at)[row];
    }
    return TALLY_OK;
}

static void close(tally_source *s)
{
    texts *x = s->inner;

    if (!x) return;
    tally_strbuf_close(&x->tokens);
    tally_strbuf_close(&x->ends);
    tally_strbuf_close(&x->labels);
    free(x);
    s->inner = NULL;
}

const tally_source_ops tally_source_labeled_text = {
    .about =
        {.name = "labeled_text",
                .brief =
             "texts or pairs with a class or a number each, in CSV, JSON Lines, Parquet or Arrow",
                .paper = "",
                .options = options,
                .options_size = sizeof(tally_labeled_text),
                .brings = TALLY_HOLDS_OUT
         "provides tokens labeled_texts\n"
         "rejects task: its texts differ in length, which only supervised training handles\n"
         "rejects augment adversary: its samples are token sequences"},
    .open = open,
    .fetch = fetch,
    .close = close,
};
