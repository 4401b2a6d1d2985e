/* csv.c — a table with a column to predict, from files of rows, or from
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
#include "data/note.h"
#include "data/rows/files.h"
#include "data/source.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/tabular/csv/csv_summary.h"
#include "data/tabular/csv/decimal_marks.h"
#include "data/tabular/label_checks.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { FILL_AUTO, FILL_TRUE, FILL_FALSE };

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, tally_csv, train, NULL, NULL,
        "the training file, a pattern with *, or a folder of splits; required"),
    TALLY_OPTION(TEXT, tally_csv, test, NULL, NULL,
                 "the test file; without it there are no test metrics"),
    TALLY_OPTION(TEXT, tally_csv, validation, NULL, NULL, "the validation file"),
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
    tally_frame train, test, validation;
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
    for (size_t i = 0; i < f->count; i++) {
        tally_real *id = &f->cell[i * f->width + place];

        if (!(*id >= 0)) continue;
        l->at[order[(size_t)*id]].rows++;
        *id = (tally_real)order[(size_t)*id];
    }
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
    const tally_frame *f = v->frame;
    TALLY_SCOPED int32_t *order = tally_allocate(c->words.count, sizeof *order);
    const size_t before = c->words.count;

    if (!order) return TALLY_FAIL(MEMORY, "no memory for %zu categories", before);
    TALLY_TRY(tally_labels_check(
        c, alike, place == f->width - 1 ? v->file.dialect.file : NULL, order));
    if (c->words.count < before) tally_frame_renumber(v->frame, place, order);
    return TALLY_OK;
}

static tally_status check_trainable(const tally_csv_values *v)
{
    const tally_schema *schema = v->schema;
    const char *file = v->file.dialect.file;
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
        return TALLY_FAIL(FORMAT, "%s: no column is left as a feature%s%s", file,
                          losses, tally_csv_text_advice(&v->file.dialect, 0));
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
    TALLY_TRY(tally_csv_reader_open(r, schema, f));
    for (bool found = true; found;)
        TALLY_TRY(tally_csv_reader_next(r, &found));
    const char *file = r->values.path;

    if (r->values.file.unusable)
        TALLY_TRY(tally_unusable_check(r->values.file.unusable));
    if (f->count == 0) return TALLY_FAIL(FORMAT, "%s holds no rows", file);
    if (r->values.learns) return settle(&r->values, r->options);
    if (r->values.missing) tally_frame_drop_missing(f, schema);
    if (f->count) return TALLY_OK;
    char rows[256];

    tally_csv_describe_rows(rows, sizeof rows, &r->values);
    return TALLY_FAIL(FORMAT, "%s has no row without missing values: %s", file, rows);
}

/* One split; the schema is learned from it unless it is known.  Closes r. */
static tally_status read_part(tally_source *s, tally_csv_reader *r, tally_frame *f)
{
    table *t = s->inner;
    tally_row_reader *file = &r->values.file;
    const tally_status status = read_rows(r, &t->schema, f);
    const bool has_test_rows =
        !status && f == &t->train && r->matrix.has_other && !r->options->test;
    tally_csv_reader other = {r->options, NULL, true, TALLY_PART_OTHER};

    if (!status && f == &t->train && !t->schema.exact)
        tally_csv_describe_table(s->note, sizeof s->note, &r->values);
    if (!status && f == &t->train)
        tally_matrix_describe_unused(
            &r->matrix,
            r->options->validation &&
                strcmp(r->options->validation, r->options->train) == 0,
            s->note, sizeof s->note);
    if (!status && f != &t->train)
        tally_csv_describe_split(s->note, sizeof s->note, &r->values,
                                 f == &t->test ? "test" : "validation");
    if (has_test_rows) {
        other.values.file.stream = file->stream;
        file->stream = (tally_stream){0};
    } else if (!status) {
        s->hash = tally_csv_reader_hash(r);
    }
    tally_csv_reader_close(r);
    return has_test_rows ? read_part(s, &other, &t->test) : status;
}

/* It is read once. */
static bool is_one_file(const tally_csv *o)
{
    return o->test && strcmp(o->train, o->test) == 0;
}

static tally_status read_split(tally_source *s, const tally_file_list *files,
                               tally_unusable_rows *unusable, tally_frame *f)
{
    const table *t = s->inner;
    const tally_csv *o = s->options;
    const tally_matrix_part part = f == &t->validation ? TALLY_PART_VALIDATION
                                   : is_one_file(o) || f != &t->train
                                       ? TALLY_PART_TEST
                                       : TALLY_PART_TRAIN;
    tally_csv_reader r = {o, *files->path, true, part, s->hash};

    r.shard = files->path + 1;
    r.shards = files->count - 1;
    r.values.file.request.partitions = files->partitions;
    r.values.file.unusable = unusable;
    return read_part(s, &r, f);
}

static bool is_unlabeled(const tally_source *s, const tally_file_list *files)
{
    const table *t = s->inner;

    for (size_t i = 0; i < files->count; i++)
        if (!tally_csv_is_unlabeled(s->options, &t->schema, files->path[i]))
            return false;
    return true;
}

static tally_status read_splits(tally_source *s)
{
    __attribute__((cleanup(tally_example_files_close))) tally_example_files files = {0};
    const tally_csv *o = s->options;
    table *t = s->inner;
    const char *const paths[] = {o->train, o->validation, o->test};
    tally_frame *frames[] = {&t->train, &t->validation,
                             is_one_file(o) ? NULL : &t->test};
    tally_unusable_rows unusable[3] = {0};

    TALLY_TRY(tally_example_files_find(&files, paths, false));
    for (size_t i = 0; i < 3; i++) {
        const tally_file_list *l =
            &files.of[i == TALLY_TRAIN && is_one_file(o) ? TALLY_TEST : i];

        if (!l->count || !frames[i]) continue;
        if (!paths[i] && is_unlabeled(s, l)) {
            tally_text_append(s->note, sizeof s->note, &(size_t){strlen(s->note)},
                              "; without labels, and left for tally predict: %s",
                              *l->path);
            continue;
        }
        const tally_status status = read_split(s, l, &unusable[i], frames[i]);

        if (status == TALLY_FORMAT && !paths[i])
            return TALLY_FAIL(FORMAT, "%s; --%s-data names another file",
                              tally_error_sentence(), tally_split_words[i]);
        TALLY_TRY(status);
    }
    tally_example_files_describe(&files, s->note, sizeof s->note,
                                 &(size_t){strlen(s->note)});
    for (size_t i = 0; i < 3; i++)
        tally_unusable_warn(&unusable[i], s);
    tally_example_files_warn(&files, s);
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

/* A known schema decides the label, whatever the options say. */
static void warn_of_other_label(tally_source *s, const tally_schema *schema)
{
    const tally_csv *o = s->options;
    const char *label = o->target ? o->target : o->label;

    if (label && *schema->target.name && label[strspn(label, "0123456789")] &&
        strcasecmp(label, schema->target.name) != 0)
        tally_note_warn(s, "the model predicts column %s, as it was trained to, not %s",
                        schema->target.name, label);
}

static void count(tally_source *s)
{
    const table *t = s->inner;

    s->features = tally_schema_features(&t->schema);
    s->classes = tally_schema_classes(&t->schema);
    s->train_count = t->train.count;
    s->validate_count = t->validation.count;
    s->test_count = is_one_file(s->options) ? t->train.count : t->test.count;
}

static tally_status open(tally_source *s)
{
    const tally_csv *o = s->options;
    bool known = s->schema && *s->schema;
    table *t = calloc(1, sizeof *t);

    s->inner = t;
    if (!t) return TALLY_FAIL(MEMORY, "no memory for a table");
    t->train.lends = t->test.lends = t->validation.lends = s->lends;
    TALLY_TRY(check_options(o));
    t->schema.exact = s->schema && !*s->schema;
    if (known) TALLY_TRY(tally_schema_parse(&t->schema, s->schema));
    TALLY_TRY(read_splits(s));
    if (known) warn_of_other_label(s, &t->schema);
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
    json_t *validation =
        t->validation.count ? tally_frame_lend(&t->validation) : json_null();
    json_auto_t *loan = json_pack("{s:o, s:o, s:o}", "train", train, "test", test,
                                  "validation", validation);

    return json_dumps(loan, JSON_COMPACT);
}

static tally_status borrow(tally_source *s, const char *text)
{
    table *t = calloc(1, sizeof *t);

    s->inner = t;
    if (!t) return TALLY_FAIL(MEMORY, "no memory for a table");
    TALLY_TRY(tally_schema_parse(&t->schema, s->schema));
    json_auto_t *loan = json_loads(text, 0, NULL);
    const json_t *test = json_object_get(loan, "test"),
                 *validation = json_object_get(loan, "validation");
    TALLY_TRY(tally_frame_borrow(&t->train, json_object_get(loan, "train")));
    if (!json_is_null(test)) TALLY_TRY(tally_frame_borrow(&t->test, test));
    if (!json_is_null(validation))
        TALLY_TRY(tally_frame_borrow(&t->validation, validation));
    count(s);
    return TALLY_OK;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const table *t = s->inner;
    bool apart = split == TALLY_TEST && !is_one_file(s->options);
    const tally_frame *f = apart ? &t->test
                           : split == TALLY_VALIDATE && s->validate_count
                               ? &t->validation
                               : &t->train;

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
    tally_frame_close(&t->validation);
    tally_schema_close(&t->schema);
    free(t);
    s->inner = NULL;
}

/* run/plan adds what depends on the size of the table.  A learning rate
 * that is given with a model was chosen for the general default optimizer. */
static const char declaration[] = TALLY_HOLDS_OUT
    "provides tabular csv_columns\n"
    "if scale=none provides unscaled_features\n"
    "model=mlp:hidden=128x128\n"
    "if !given:rate implies fallback.rule=adamw\n"
    "if !given:model implies fallback.rule=adamw\n"
    "if implied:rule linear_model implies rate=0.1\n"
    "if implied:rule implies rate=0.01 schedule=cosine\n"
    "if .target implies momentum.rate=0.01 nesterov.rate=0.01 sgd.rate=0.01";

const tally_source_ops tally_source_csv = {
    .about =
        {.name = "csv",
                .brief =
             "a table in delimited text, JSON Lines, Parquet, Arrow or NumPy arrays", .paper = "RFC 4180",
                .options = options,
                .options_size = sizeof(tally_csv),
                .brings = declaration},
    .open = open,
    .fetch = fetch,
    .close = close,
    .lend = lend,
    .borrow = borrow,
};
