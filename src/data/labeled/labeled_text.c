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
#include "data/labeled/text_labels.h"
#include "data/note.h"
#include "data/progress.h"
#include "data/rows/files.h"
#include "data/source.h"
#include "data/tabular/label_checks.h"
#include "data/text/characters.h"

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
    TALLY_OPTION(TEXT, tally_labeled_text, validation, NULL, NULL,
                 "the validation texts; default: those of a folder"),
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
    TALLY_OPTION(CHOICE, tally_labeled_text, quotes, "auto", TALLY_QUOTES,
                 TALLY_QUOTES_HELP),
    TALLY_OPTION(TEXT, tally_labeled_text, words, NULL, NULL,
                 "the label column, if its fractions such as 0.5 are classes"),
    TALLY_OPTION(TEXT, tally_labeled_text, missing, NULL, NULL,
                 "further labels that mean missing, such as unknown+-1"),
    TALLY_OPTION(FLAG, tally_labeled_text, default_missing, "true", NULL,
                 "NA, ?, nan and similar labels mean missing"),
    TALLY_OPTION(CHOICE, tally_labeled_text, alike, "auto", TALLY_SIMILAR_CHOICES,
                 TALLY_SIMILAR_HELP),
    TALLY_END,
};

/* In the order of tally_stored_splits. */
typedef struct texts {
    tally_strbuf tokens; /* uint32_t */
    tally_strbuf ends;   /* size_t: of each text */
    tally_strbuf labels; /* int32_t */
} texts;

typedef struct reading {
    tally_source *source;
    tally_text_schema schema;
    tally_text_encoder encoder;
    tally_text_labels labels;
    tally_example_files files;
    tally_row_reader file;
    tally_unusable_rows unusable[3];
    tally_name_list incomplete, unlabeled; /* rows; files */
    size_t rows;
    bool learns; /* the classes, or the scale of the target */
} reading;

static void close_reading(reading *r)
{
    tally_text_schema_close(&r->schema);
    tally_text_encoder_close(&r->encoder);
    tally_text_labels_close(&r->labels);
    tally_row_reader_close(&r->file);
    tally_example_files_close(&r->files);
}

/* ---- files ---- */

static tally_status read_row(reading *r, const size_t at[3])
{
    texts *x = r->source->inner;
    const tally_records *row = &r->file.record;
    const tally_cell text[] = {row->cell[at[0]], row->cell[at[r->schema.texts - 1]]};
    int32_t label = -1;

    r->file.unusable->usable++;
    if (tally_trim_start((tally_passage){text->at, text->n}).n)
        TALLY_TRY(tally_text_labels_read(&r->labels, &r->file, at[TALLY_LABEL_COLUMN],
                                         &label));
    if (label < 0) {
        tally_row_list_add(&r->incomplete, r->file.dialect.file, row->line);
        return TALLY_OK;
    }
    TALLY_TRY(tally_text_encoder_run(&r->encoder, text, r->schema.texts, &x->tokens));
    tally_strbuf_add(&x->ends, &(size_t){x->tokens.n / sizeof(uint32_t)},
                     sizeof(size_t));
    tally_strbuf_add(&x->labels, &label, sizeof label);
    r->rows++;
    TALLY_TRY(tally_strbuf_status(&x->ends));
    return tally_strbuf_status(&x->labels);
}

/* A run that continues another may name other columns, which its predictions then need. */
static tally_status follow_options(reading *r, const size_t at[3])
{
    const tally_labeled_text *o = r->source->options;
    tally_text_schema *s = &r->schema;

    if (r->learns || s->is_legacy || !(o->text || o->label || o->target))
        return TALLY_OK;
    tally_text_columns_record(s, at, s->texts, &r->file.dialect);
    free(s->target.name);
    s->target.name = strdup(s->name[TALLY_LABEL_COLUMN]);
    return s->target.name ? TALLY_OK
                          : TALLY_FAIL(MEMORY, "no memory for a column's name");
}

static tally_status read_file(reading *r, const char *path)
{
    const tally_dialect *d = &r->file.dialect;
    tally_source *s = r->source;
    size_t at[3];

    TALLY_TRY(tally_text_rows_open(&r->file, path, s->options, &r->schema, true));
    TALLY_TRY(tally_text_columns_find(at, d, s->options, &r->schema, true));
    if (path == *r->files.of[TALLY_TRAIN].path) TALLY_TRY(follow_options(r, at));
    const char *column = d->name ? d->name[at[TALLY_LABEL_COLUMN]] : "";
    json_t *names = json_object_get(r->file.class_names, column);

    tally_text_labels_begin(
        &r->labels,
        names ? names
              : json_object_get(json_object_get(r->files.card, "classes"), column));
    if (!*s->note)
        tally_text_columns_describe(at, d, r->schema.texts, s->note,
                                    sizeof s->note / 2);
    for (bool found = true; found;) {
        TALLY_TRY(tally_row_reader_next(&r->file, &found));
        if (found) TALLY_TRY(read_row(r, at));
    }
    return TALLY_OK;
}

/* The test file of a contest has no label column, an empty one, or -1 in each row. */
static bool is_unlabeled(reading *r, const char *path)
{
    const tally_labeled_text *o = r->source->options;
    TALLY_SCOPED_ROW_READER file = {0};
    size_t at[3];

    if (tally_text_rows_open(&file, path, o, &r->schema, false) ||
        tally_text_columns_find(at, &file.dialect, o, &r->schema, false))
        return false;
    return tally_text_columns_find(at, &file.dialect, o, &r->schema, true) ||
           tally_labels_are_hidden(&file, at[TALLY_LABEL_COLUMN],
                                   &r->schema.target.words);
}

static tally_status read_split(reading *r, tally_split split, size_t *count)
{
    const tally_labeled_text *o = r->source->options;
    const tally_file_list *files = &r->files.of[split];
    const char *path = NULL;
    const size_t before = r->rows;

    for (size_t i = 0; i < files->count; i++) {
        if (split != TALLY_TRAIN && !(split == TALLY_TEST ? o->test : o->validation) &&
            !r->schema.is_legacy && is_unlabeled(r, files->path[i])) {
            tally_name_list_add(&r->unlabeled, files->path[i], NULL);
            continue;
        }
        path = files->path[i];
        r->file.unusable = &r->unusable[split];
        TALLY_TRY(read_file(r, path));
        tally_progress_report(i + 1, files->count, "files are tokenized");
    }
    TALLY_TRY(tally_unusable_check(&r->unusable[split]));
    *count = r->rows - before;
    if (*count || !path) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has no row with both a text and a label", path);
}

static tally_status read_splits(reading *r)
{
    tally_source *s = r->source;
    const tally_labeled_text *o = s->options;
    const texts *x = s->inner;
    const char *const paths[] = {o->train, o->validation, o->test};

    TALLY_TRY(tally_example_files_find(&r->files, paths, r->schema.is_legacy));
    TALLY_TRY(read_split(r, TALLY_TRAIN, &s->train_count));
    if (r->learns)
        TALLY_TRY(tally_text_labels_finish(&r->labels, o->train, o->alike, x->labels.at,
                                           r->rows));
    TALLY_TRY(read_split(r, TALLY_TEST, &s->test_count));
    return read_split(r, TALLY_VALIDATE, &s->validate_count);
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
            .words = {.most = (size_t)o->classes_most,
                      .words = true,
                      .reals = o->words != NULL,
                      .as_typed = true}
        };
    if (schema->target.kind == TALLY_NUMBER ? o->label : o->target)
        return TALLY_FAIL(FORMAT, "the model predicts %s; use %s",
                          o->label ? "a number" : "classes",
                          o->label ? "--target" : "--label");
    return tally_text_encoder_open(&r->encoder, o->tokenizer, schema);
}

static void describe_omissions(const reading *r, char *text, size_t capacity,
                               size_t *used)
{
    const size_t titles = r->file.counts.around + r->file.counts.headers;
    char names[TALLY_NAME_LIST_TEXT_MAX];

    if (r->incomplete.count)
        tally_text_append(text, capacity, used,
                          "; dropped: %zu row%s without a text or a label (%s)",
                          r->incomplete.count, tally_text_plural(r->incomplete.count),
                          tally_name_list_print(&r->incomplete, 3, names));
    if (titles)
        tally_text_append(text, capacity, used,
                          "; %zu line%s of titles or repeated names skipped", titles,
                          tally_text_plural(titles));
    if (r->file.counts.unquoted)
        tally_text_append(
            text, capacity, used, "; quotes are read as text in %zu row%s",
            r->file.counts.unquoted, tally_text_plural(r->file.counts.unquoted));
    tally_example_files_describe(&r->files, text, capacity, used);
    if (r->unlabeled.count)
        tally_text_append(text, capacity, used,
                          "; without labels, and left for tally predict: %s",
                          tally_name_list_print(&r->unlabeled, 1, names));
}

static void summarize(const reading *r)
{
    tally_source *s = r->source;
    const size_t tokens = ((const texts *)s->inner)->tokens.n / sizeof(uint32_t);
    size_t used = strlen(s->note);
    char name[TALLY_WORD_MOST];

    tally_text_append(s->note, sizeof s->note, &used, "; %zu training rows",
                      s->train_count);
    if (s->validate_count)
        tally_text_append(s->note, sizeof s->note, &used, ", %zu validation rows",
                          s->validate_count);
    if (s->test_count)
        tally_text_append(s->note, sizeof s->note, &used, ", %zu test rows",
                          s->test_count);
    tally_text_append(s->note, sizeof s->note, &used, ", %.0f tokens on average",
                      (double)tokens / (double)r->rows);
    if (r->encoder.truncated)
        tally_text_append(s->note, sizeof s->note, &used,
                          "; %zu truncated to %zu tokens", r->encoder.truncated,
                          s->features);
    describe_omissions(r, s->note, sizeof s->note, &used);
    if (s->classes > 1)
        tally_text_append(s->note, sizeof s->note, &used, "; %zu classes:", s->classes);
    for (size_t i = 0; s->classes > 1 && i < s->classes && i <= SHOWN_CLASSES; i++) {
        tally_labels_name(&r->schema.target.words, i, name);
        tally_text_append(s->note, sizeof s->note, &used, "%s %.40s", i ? "," : "",
                          i < SHOWN_CLASSES ? name : "...");
    }
    tally_printable_make(s->note);
}

static void warn(const reading *r)
{
    const tally_labeled_text *o = r->source->options;
    const bool is_read_twice = o->test && strcmp(*r->files.of[TALLY_TRAIN].path,
                                                 *r->files.of[TALLY_TEST].path) == 0;

    for (size_t i = is_read_twice; i < 3; i++)
        tally_unusable_warn(&r->unusable[i], r->source);
    if (r->labels.ignores_names)
        tally_note_warn(
            r->source,
            "the model has none of the data's class names, so classes are matched by index");
    tally_example_files_warn(&r->files, r->source);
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
            tally_target_label(target, ((const double *)r->labels.targets.at)[i]);
    s->features = s->shape[2] = r->schema.length;
    s->classes = target->kind == TALLY_NUMBER ? 1 : target->words.count;
    s->hash = XXH3_64bits_withSeed(x->tokens.at, x->tokens.n, s->train_count);
    s->hash = XXH3_64bits_withSeed(x->labels.at, x->labels.n, s->hash);
    summarize(r);
    warn(r);
    free(s->schema);
    s->schema = tally_text_schema_print(&r->schema);
    return s->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the classes");
}

static tally_status open(tally_source *s)
{
    reading r = {s, .labels.schema = &r.schema};
    const tally_status status = read_source(&r);

    close_reading(&r);
    return status;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const texts *all = s->inner;
    const size_t *end = all->ends.at;
    const tally_span span = tally_stored_span(s, split);

    TALLY_TRY(tally_source_check_rows(s, rows, n, span.count));
    for (size_t i = 0; i < n; i++) {
        const size_t row = span.first + (size_t)rows[i], first = row ? end[row - 1] : 0;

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
