/* csv.c — a table with a column to predict, from a file or two of delimited text, or from
 * arrays of NumPy.
 *
 *     csv:train=iris.csv,label=species          classes: its sorted distinct words
 *     csv:train=houses.csv,target=price         a number
 *     csv:train=iris.npz                        its arrays x and y
 *
 * csv_parse.c reads the rows; what needs all of them is decided here: which columns are
 * dropped, whether missing values are imputed, and the scaling.  Any other file is read
 * with the schema of the training file. */

#include "base/allocation.h"
#include "base/text.h"
#include "data/holdout.h"
#include "data/source.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/tabular/csv/csv_summary.h"
#include "data/tabular/csv/decimal_marks.h"
#include "data/tabular/csv/similar_labels.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILL_AUTO, FILL_TRUE, FILL_FALSE };

static const tally_option options[] = {
    TALLY_OPTION(TEXT, tally_csv, train, NULL, NULL, "the training file; required"),
    TALLY_OPTION(TEXT, tally_csv, test, NULL, NULL,
                 "the test file; without it there are no test metrics"),
    TALLY_OPTION(TEXT, tally_csv, label, NULL, NULL,
                 "column with the class labels: its name, or its number from 1"),
    TALLY_OPTION(TEXT, tally_csv, target, NULL, NULL,
                 "instead of label: column with the regression target"),
    TALLY_OPTION(TEXT, tally_csv, ignore, NULL, NULL,
                 "columns to drop, such as id+name"),
    TALLY_OPTION(TEXT, tally_csv, words, NULL, NULL,
                 "numeric columns to treat as categorical, such as zip+month"),
    TALLY_OPTION(TEXT, tally_csv, numbers, NULL, NULL,
                 "columns to treat as numeric although they look like identifiers"),
    TALLY_OPTION(TEXT, tally_csv, missing, NULL, NULL,
                 "further values that mean missing, such as unknown+-999"),
    TALLY_OPTION(FLAG, tally_csv, default_missing, "true", NULL,
                 "NA, ?, nan and similar values mean missing"),
    TALLY_OPTION(CHOICE, tally_csv, fill, "auto", "auto|true|false",
                 "impute missing values with the column mean instead of dropping their "
                 "rows; auto: if more than a tenth of the rows would be dropped"),
    TALLY_OPTION(CHOICE, tally_csv, header, "auto", TALLY_HEADERS,
                 "whether the file has a header line"),
    TALLY_OPTION(CHOICE, tally_csv, separator, "auto", TALLY_SEPARATORS,
                 "field separator; space: any number of blanks"),
    TALLY_OPTION(CHOICE, tally_csv, point, "auto", TALLY_POINTS, "decimal separator"),
    TALLY_OPTION(TEXT, tally_csv, encoding, NULL, NULL,
                 "text encoding, such as windows-1251; default: UTF-8, or detected"),
    TALLY_OPTION(COUNT, tally_csv, classes_most, "1000", "[2, 65536]",
                 "maximum number of distinct labels; more are an error"),
    TALLY_OPTION(
        CHOICE, tally_csv, alike, "auto", TALLY_SIMILAR_CHOICES,
        "categories that differ only in case or trailing punctuation; one: "
        "merge; apart: keep; auto: a rare one is merged, or as a label refused"),
    TALLY_OPTION(COUNT, tally_csv, words_most, "100", "[1, 65536]",
                 "a categorical column with more distinct values is dropped"),
    TALLY_OPTION(CHOICE, tally_csv, scale, "auto", TALLY_TABLE_SCALES "|auto",
                 TALLY_TABLE_SCALE_HELP
                 ", auto: standard, or asinh for extreme outliers"),
    TALLY_END,
};

typedef struct table {
    tally_schema schema;
    tally_frame train, test;
} table;

/* ---- what is known once the training file has been read ---- */

/* Words were numbered as they came; classes are numbered in sorted order. */
static tally_status sort_words(tally_frame *f, size_t place, tally_labels *l)
{
    TALLY_SCOPED int32_t *order = tally_allocate(l->count, sizeof *order);

    if (!order) return TALLY_FAIL(MEMORY, "no memory for %zu categories", l->count);
    for (size_t i = 0; i < l->count; i++)
        order[i] = (int32_t)i;
    TALLY_TRY(tally_labels_end(l, order, l->count));
    tally_frame_renumber(f, place, order);
    return TALLY_OK;
}

enum { OWN_WORDS = 16 }; /* more, in most rows another one: they name the rows */

enum { FEW_ROWS = 10 }; /* fill=auto drops this many in any case */

/* Drops a column that cannot be a feature, and says why. */
static void judge(tally_column *c, size_t rows, size_t missing)
{
    const bool is_category = c->kind == TALLY_CATEGORY;
    const size_t words = c->words.count;

    if (missing == rows)
        snprintf(c->why, sizeof c->why, "no values");
    else if (is_category && words == c->words.most && !*c->why)
        snprintf(c->why, sizeof c->why, "more than %zu distinct value%s", words - 1,
                 tally_text_plural(words - 1));
    else if (is_category && words > OWN_WORDS && 2 * words > rows && !*c->why)
        snprintf(c->why, sizeof c->why, "most rows have a unique value");
    else if (2 * missing > rows)
        snprintf(c->why, sizeof c->why, "%zu %s no value", missing,
                 missing == 1 ? "row has" : "rows have");
    if (*c->why) c->kind = TALLY_IGNORED;
}

static tally_status settle_categories(const tally_csv_values *v, tally_column *c,
                                      size_t place, int alike)
{
    if (c->kind != TALLY_CATEGORY) return TALLY_OK;
    TALLY_TRY(sort_words(v->frame, place, &c->words));
    if (v->schema->exact) return TALLY_OK;
    return tally_similar_labels_resolve(c, v->frame, place, alike, v->dialect.file);
}

static tally_status check_trainable(const tally_csv_values *v)
{
    const tally_schema *schema = v->schema;
    const char *file = v->dialect.file;
    const size_t classes = schema->target.words.count;
    const bool classifies = schema->target.kind == TALLY_CATEGORY;
    char losses[512];

    tally_csv_describe_losses(losses, sizeof losses, v);
    if (v->gaps[schema->count].missing == v->rows)
        return TALLY_FAIL(FORMAT, "%s: no row has a value for %s, the label%s", file,
                          schema->target.name, losses);
    if (v->frame->count == 0)
        return TALLY_FAIL(
            FORMAT,
            "%s has no row without missing values; --data.fill true imputes them%s",
            file, losses);
    if (tally_schema_features(schema) == 0)
        return TALLY_FAIL(FORMAT, "%s: no column is left as a feature%s", file, losses);
    if (classifies && classes < 2)
        return TALLY_FAIL(FORMAT,
                          "%s: all rows have the same label, expected two or more%s",
                          file, losses);
    return TALLY_OK;
}

static tally_status settle(const tally_csv_values *v, const tally_csv *o)
{
    tally_schema *schema = v->schema;
    tally_frame *f = v->frame;

    for (size_t i = 0; i < schema->count; i++) {
        tally_column *c = &schema->column[i];

        if (c->kind != TALLY_IGNORED) judge(c, f->count, v->gaps[i].missing);
        TALLY_TRY(settle_categories(v, c, f->place[i], o->alike));
    }
    TALLY_TRY(settle_categories(v, &schema->target, f->width - 1, o->alike));
    const size_t incomplete = v->missing ? tally_frame_count_incomplete(f, schema) : 0;
    schema->fills =
        o->fill == FILL_TRUE ||
        (o->fill == FILL_AUTO && incomplete > FEW_ROWS && 10 * incomplete > f->count);
    if (v->missing) tally_frame_drop_missing(f, schema);
    TALLY_TRY(check_trainable(v));
    return tally_frame_measure(f, schema, o->scale);
}

/* ---- reading ---- */

static tally_status read_rows(tally_csv_reader *r, tally_schema *schema, tally_frame *f)
{
    const char *file = r->stream->name;

    TALLY_TRY(tally_csv_reader_open(r, schema, f));
    for (bool found = true; found;)
        TALLY_TRY(tally_csv_reader_next(r, &found));
    if (f->count == 0) return TALLY_FAIL(FORMAT, "%s holds no rows", file);
    if (r->values.learns) return settle(&r->values, r->options);
    if (r->values.missing) tally_frame_drop_missing(f, schema);
    if (f->count) return TALLY_OK;
    char rows[256];

    tally_csv_describe_rows(rows, sizeof rows, &r->values);
    return TALLY_FAIL(FORMAT, "%s has no row without missing values: %s", file, rows);
}

/* One file; the schema is learned from it unless it is known. */
static tally_status read_stream(tally_source *s, tally_stream *from,
                                tally_matrix_part part, tally_frame *f)
{
    table *t = s->inner;
    const tally_csv *o = s->options;
    tally_csv_reader r = {.options = o, .stream = from, .labelled = true, .part = part};
    const tally_status status = read_rows(&r, &t->schema, f);
    const bool has_test_rows = r.matrix.has_other && !o->test;

    if (!status && f == &t->train && !t->schema.exact)
        tally_csv_describe_table(s->note, sizeof s->note, &r.values);
    if (!status && f == &t->test)
        tally_csv_describe_test(s->note, sizeof s->note, &r.values);
    tally_csv_reader_close(&r);
    if (status || !has_test_rows) return status;
    return read_stream(s, from, TALLY_PART_OTHER, &t->test);
}

/* It is read once. */
static bool is_one_file(const tally_csv *o)
{
    return o->test && strcmp(o->train, o->test) == 0;
}

static tally_status read_file(tally_source *s, const char *path, tally_frame *f)
{
    const table *t = s->inner;
    const tally_csv *o = s->options;
    TALLY_SCOPED_STREAM from = {0};
    const tally_matrix_part part =
        is_one_file(o) || f != &t->train ? TALLY_PART_TEST : TALLY_PART_TRAIN;

    TALLY_TRY(tally_stream_open(&from, path, o->encoding));
    if (t->schema.count && s->hash) tally_stream_seed(&from, s->hash);
    TALLY_TRY(read_stream(s, &from, part, f));
    s->hash = tally_stream_hash(&from);
    return TALLY_OK;
}

static tally_status check_options(const tally_csv *o)
{
    if (!o->train || !*o->train)
        return TALLY_FAIL(OPTION,
                          "data csv: train is required, such as csv:train=FILE");
    if (o->label && o->target)
        return TALLY_FAIL(OPTION,
                          "data csv: label is for classification and target for "
                          "regression: give only one");
    return TALLY_OK;
}

static void count(tally_source *s)
{
    const table *t = s->inner;

    s->features = tally_schema_features(&t->schema);
    s->classes = tally_schema_classes(&t->schema);
    s->train_count = t->train.count;
    s->test_count = is_one_file(s->options) ? t->train.count : t->test.count;
}

static tally_status open(tally_source *s)
{
    const tally_csv *o = s->options;
    bool known = s->schema && *s->schema;
    table *t = calloc(1, sizeof *t);

    s->inner = t;
    if (!t) return TALLY_FAIL(MEMORY, "no memory for a table");
    t->train.lends = t->test.lends = s->lends;
    TALLY_TRY(check_options(o));
    t->schema.exact = s->schema && !*s->schema;
    if (known) TALLY_TRY(tally_schema_parse(&t->schema, s->schema));
    TALLY_TRY(read_file(s, o->train, &t->train));
    if (o->test && !is_one_file(o)) TALLY_TRY(read_file(s, o->test, &t->test));
    count(s);
    free(s->schema);
    s->schema = tally_schema_print(&t->schema);
    return TALLY_OK;
}

/* ---- once a machine ---- */

static char *lend(const tally_source *s)
{
    table *t = s->inner;
    json_t *train = tally_frame_lend(&t->train);
    json_t *test = t->test.count ? tally_frame_lend(&t->test) : json_null();
    json_auto_t *loan = json_pack("{s:o, s:o}", "train", train, "test", test);

    return json_dumps(loan, JSON_COMPACT);
}

static tally_status borrow(tally_source *s, const char *text)
{
    table *t = calloc(1, sizeof *t);

    s->inner = t;
    if (!t) return TALLY_FAIL(MEMORY, "no memory for a table");
    TALLY_TRY(tally_schema_parse(&t->schema, s->schema));
    json_auto_t *loan = json_loads(text, 0, NULL);
    const json_t *test = json_object_get(loan, "test");
    TALLY_TRY(tally_frame_borrow(&t->train, json_object_get(loan, "train")));
    if (!json_is_null(test)) TALLY_TRY(tally_frame_borrow(&t->test, test));
    count(s);
    return TALLY_OK;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const table *t = s->inner;
    bool apart = split == TALLY_TEST && !is_one_file(s->options);
    const tally_frame *f = apart ? &t->test : &t->train;

    TALLY_TRY(tally_source_check_rows(s, rows, n, f->count));
    for (size_t i = 0; i < n; i++)
        tally_frame_sample(f, &t->schema, (size_t)rows[i], x + i * s->features,
                           &label[i]);
    return TALLY_OK;
}

static void close(tally_source *s)
{
    table *t = s->inner;

    if (!t) return;
    tally_frame_close(&t->train);
    tally_frame_close(&t->test);
    tally_schema_close(&t->schema);
    free(t);
    s->inner = NULL;
}

/* run/recipe/rules.c adds what depends on the size of the table.  A learning rate
 * that is given with a model was chosen for the general default optimizer. */
static const char declaration[] = TALLY_HOLDS_OUT
    "provides tabular csv_columns\n"
    "model=mlp:hidden=128x128\n"
    "if !given:rate implies fallback.rule=adamw\n"
    "if !given:model implies fallback.rule=adamw\n"
    "if implied:rule linear_model implies rate=0.1\n"
    "if implied:rule implies rate=0.01 schedule=cosine\n"
    "if .target implies momentum.rate=0.01 nesterov.rate=0.01 sgd.rate=0.01";

const tally_source_ops tally_source_csv = {
    .about = {.name = "csv",
              .brief = "a table in CSV or other delimited text, or in NumPy arrays",
              .paper = "RFC 4180",
              .options = options,
              .options_size = sizeof(tally_csv),
              .brings = declaration},
    .open = open,
    .fetch = fetch,
    .close = close,
    .lend = lend,
    .borrow = borrow,
};
