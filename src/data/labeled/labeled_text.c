/* labeled_text.c — texts or pairs of texts with a class or a number each, for a classifier.
 *
 *     labeled_text:train=reviews.csv,label=sentiment
 *     labeled_text:train=pairs.jsonl,text=question+answer,target=score
 *
 * The tokens are in the block store.  A token takes 4 bytes. */

#include "base/printable.h"
#include "base/text.h"
#include "data/blocks/extents.h"
#include "data/blocks/group.h"
#include "data/holdout.h"
#include "data/labeled/text_split.h"
#include "data/note.h"
#include "data/rows/files.h"
#include "data/sequences.h"
#include "data/source.h"
#include "data/tabular/label_checks.h"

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
    TALLY_ENCODING_OPTION(tally_labeled_text, encoding, "train"),
    TALLY_ENCODING_OPTION(tally_labeled_text, test_encoding, "test"),
    TALLY_ENCODING_OPTION(tally_labeled_text, validation_encoding, "validation"),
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

typedef struct texts {
    tally_token_sums sums; /* first: see data/sequences.h */
    tally_source *source;  /* while it is opened */
    tally_text_schema schema;
    tally_text_encoder encoder;
    tally_example_files files;
    tally_file_list labeled[3]; /* those of `files` that are read */
    tally_text_split of[3];
    tally_name_list unlabeled;
    bool learns; /* the classes, or the scale of the target */
    tally_arena memory;
} texts;

/* ---- files ---- */

/* The test file of a contest has no label column, an empty one, or -1 in each row. */
static bool is_unlabeled(texts *r, tally_split split, const char *path)
{
    const tally_labeled_text *o = r->source->options;
    TALLY_SCOPED_ROW_READER file = {.request.encoding = TALLY_SPLIT_ENCODING(o, split)};
    size_t at[3];

    if (tally_text_rows_open(&file, path, o, &r->schema, false) ||
        tally_text_columns_find(at, &file.dialect, o, &r->schema, false))
        return false;
    return tally_text_columns_find(at, &file.dialect, o, &r->schema, true) ||
           tally_labels_are_hidden(&file, at[TALLY_LABEL_COLUMN],
                                   &r->schema.target.words);
}

/* Appends a flag for each file of a folder's test and validation splits. */
static tally_status find_unlabeled(void *context, tally_strbuf *flags)
{
    texts *r = context;
    const tally_labeled_text *o = r->source->options;

    for (size_t k = 1; k < 3; k++) {
        const tally_split split = tally_stored_splits[k];
        const bool is_named = split == TALLY_TEST ? o->test : o->validation;

        for (size_t i = 0; i < r->files.of[split].count; i++)
            tally_strbuf_add(
                flags,
                &(char){(char)(!is_named &&
                               is_unlabeled(r, split, r->files.of[split].path[i]))},
                1);
    }
    return TALLY_OK;
}

/* skips: takes a flag for each file from its start, if it has any. */
static tally_status read_split(texts *r, tally_split split, tally_passage *skips,
                               size_t *count)
{
    tally_source *s = r->source;
    const tally_file_list *all = &r->files.of[split];
    tally_file_list *files = &r->labeled[split];
    tally_text_split *p = &r->of[split];

    *files = *all;
    files->count = 0;
    files->path = tally_arena_allocate(&r->memory, all->count + 1, sizeof *all->path);
    TALLY_TRY(tally_arena_check(&r->memory, "%zu files", all->count));
    for (size_t i = 0; i < all->count; i++) {
        if (skips->n && *skips->at)
            tally_name_list_add(&r->unlabeled, all->path[i], NULL);
        else
            files->path[files->count++] = all->path[i];
        if (skips->n) *skips = (tally_passage){skips->at + 1, skips->n - 1};
    }
    *p = (tally_text_split){.options = s->options,
                            .tokens = &r->encoder.tokens,
                            .card = r->files.card,
                            .is_training = split == TALLY_TRAIN};
    p->encoding = TALLY_SPLIT_ENCODING(p->options, split);
    TALLY_TRY(tally_input_open(&p->input, files));
    TALLY_TRY(tally_text_split_prepare(p, s, &r->schema, r->learns && p->is_training));
    *count = p->counts.rows;
    s->hash = XXH3_64bits_withSeed(&p->hash, sizeof p->hash, s->hash);
    return tally_source_add_extents(s, split, p->input.store, NULL);
}

static tally_status read_splits(texts *r)
{
    tally_source *s = r->source;
    const tally_labeled_text *o = s->options;
    const char *const paths[] = {o->train, o->validation, o->test};
    TALLY_SCOPED_STRBUF flags = {0};
    tally_passage skips = {0};

    TALLY_TRY(tally_example_files_find(&r->files, paths));
    TALLY_TRY(read_split(r, TALLY_TRAIN, &skips, &s->train_count));
    TALLY_TRY(tally_group_once("unlabeled texts", TALLY_PER_HOST, 0, find_unlabeled, r,
                               &flags));
    skips = tally_strbuf_text(&flags);
    TALLY_TRY(read_split(r, TALLY_TEST, &skips, &s->test_count));
    return read_split(r, TALLY_VALIDATE, &skips, &s->validate_count);
}

/* ---- opening ---- */

static tally_status begin(texts *r)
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
        schema->target =
            (tally_column){.kind = o->target ? TALLY_NUMBER : TALLY_CATEGORY,
                           .words = tally_text_classes_empty(o)};
    if (schema->target.kind == TALLY_NUMBER ? o->label : o->target)
        return TALLY_FAIL(FORMAT, "the model predicts %s; use %s",
                          o->label ? "a number" : "classes",
                          o->label ? "--target" : "--label");
    return tally_text_encoder_open(&r->encoder, o->tokenizer, schema);
}

static void describe_omissions(const texts *r, const tally_text_counts *all, char *text,
                               size_t capacity, size_t *used)
{
    const size_t titles = all->skipped.around + all->skipped.headers;
    char names[TALLY_NAME_LIST_TEXT_MAX];

    if (all->incomplete.count)
        tally_text_append(
            text, capacity, used, "; dropped: %zu row%s without a text or a label (%s)",
            all->incomplete.count, tally_text_plural(all->incomplete.count),
            tally_name_list_print(&all->incomplete, 3, names));
    if (titles)
        tally_text_append(text, capacity, used,
                          "; %zu line%s of titles or repeated names skipped", titles,
                          tally_text_plural(titles));
    if (all->skipped.unquoted)
        tally_text_append(
            text, capacity, used, "; quotes are read as text in %zu row%s",
            all->skipped.unquoted, tally_text_plural(all->skipped.unquoted));
    tally_example_files_describe(&r->files, text, capacity, used);
    if (r->unlabeled.count)
        tally_text_append(text, capacity, used,
                          "; without labels, and left for tally predict: %s",
                          tally_name_list_print(&r->unlabeled, 1, names));
}

static void summarize(const texts *r)
{
    tally_source *s = r->source;
    tally_text_counts all = {0};
    size_t used = strlen(s->note);
    char name[TALLY_WORD_MOST];

    for (size_t i = 0; i < 3; i++)
        tally_text_counts_merge(&all, &r->of[tally_stored_splits[i]].counts, 0);
    tally_text_append(s->note, sizeof s->note, &used, "; %zu training rows",
                      s->train_count);
    if (s->validate_count)
        tally_text_append(s->note, sizeof s->note, &used, ", %zu validation rows",
                          s->validate_count);
    if (s->test_count)
        tally_text_append(s->note, sizeof s->note, &used, ", %zu test rows",
                          s->test_count);
    tally_text_append(s->note, sizeof s->note, &used, ", %.0f tokens on average",
                      (double)all.tokens / (double)all.rows);
    if (all.truncated)
        tally_text_append(s->note, sizeof s->note, &used,
                          "; %zu truncated to %zu tokens", all.truncated, s->features);
    describe_omissions(r, &all, s->note, sizeof s->note, &used);
    if (s->classes > 1)
        tally_text_append(s->note, sizeof s->note, &used, "; %zu classes:", s->classes);
    for (size_t i = 0; s->classes > 1 && i < s->classes && i <= SHOWN_CLASSES; i++) {
        tally_labels_name(&r->schema.target.words, i, name);
        tally_text_append(s->note, sizeof s->note, &used, "%s %.40s", i ? "," : "",
                          i < SHOWN_CLASSES ? name : "...");
    }
    tally_printable_make(s->note);
}

static void warn(const texts *r)
{
    const tally_labeled_text *o = r->source->options;
    const bool is_read_twice = o->test && strcmp(*r->files.of[TALLY_TRAIN].path,
                                                 *r->files.of[TALLY_TEST].path) == 0;

    for (size_t i = is_read_twice; i < 3; i++)
        tally_unusable_warn(&r->of[i].counts.unusable, r->source);
    if (r->of[0].counts.ignores_names || r->of[1].counts.ignores_names ||
        r->of[2].counts.ignores_names)
        tally_note_warn(
            r->source,
            "the model has none of the data's class names, so classes are matched by index");
}

/* Hashes all tokens, or with of_labels all labels. */
static tally_status hash_rows(const tally_source *s, bool of_labels,
                              XXH3_state_t *state)
{
    const texts *r = s->inner;
    tally_labeled_row text = {0};

    for (size_t i = 0; i < 3; i++) {
        const tally_text_split *p = &r->of[tally_stored_splits[i]];

        for (uint64_t row = 0; row < p->counts.rows; row++) {
            TALLY_TRY(tally_text_split_read(p, &r->schema.target, row, &text));
            if (of_labels)
                XXH3_64bits_update(state, &text.label, sizeof text.label);
            else
                XXH3_64bits_update(state, text.token, text.count * sizeof *text.token);
        }
    }
    return TALLY_OK;
}

static tally_status open(tally_source *s)
{
    texts *r = s->inner = calloc(1, sizeof *r);

    if (!r) return TALLY_FAIL(MEMORY, "no memory for texts");
    r->source = s;
    TALLY_TRY(begin(r));
    TALLY_TRY(read_splits(r));
    const tally_column *target = &r->schema.target;
    const tally_text_split *train = &r->of[TALLY_TRAIN];
    const uint64_t unit_bytes = tally_recorded_unit_bytes(s->schema, &train->input);
    TALLY_SCOPED char *schema = tally_text_schema_print(&r->schema);

    s->features = s->shape[2] = r->schema.length;
    s->classes = target->kind == TALLY_NUMBER ? 1 : target->words.count;
    if (unit_bytes) {
        r->sums = (tally_token_sums){(double)train->counts.tokens,
                                     (double)train->counts.squared_tokens,
                                     (double)train->counts.rows};
    } else {
        s->hash = tally_hash_texts(s->hash, &(const char *){schema}, 1);
        TALLY_TRY(tally_source_hash_in_order(s, &train->input, hash_rows));
    }
    summarize(r);
    warn(r);
    return tally_schema_record_units(s, schema, unit_bytes);
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const texts *r = s->inner;
    const tally_text_split *p =
        &r->of[split == TALLY_VALIDATE && !s->validate_count ? TALLY_TRAIN : split];
    tally_labeled_row text = {0};

    TALLY_TRY(tally_source_check_rows(s, rows, n, p->counts.rows));
    for (size_t i = 0; i < n; i++) {
        TALLY_TRY(tally_text_split_read(p, &r->schema.target, rows[i], &text));
        tally_text_pad(text.token, text.count, s->features, x + i * s->features);
        label[i] = text.label;
    }
    return TALLY_OK;
}

static void close(tally_source *s)
{
    texts *r = s->inner;

    if (!r) return;
    for (size_t i = 0; i < 3; i++)
        tally_text_split_close(&r->of[i]);
    tally_text_schema_close(&r->schema);
    tally_text_encoder_close(&r->encoder);
    tally_example_files_close(&r->files);
    tally_arena_free(&r->memory);
    free(r);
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
         "defines start label target words alike\n"
         "rejects task: its texts differ in length, which only supervised training handles\n"
         "rejects augment adversary: its samples are token sequences"},
    .open = open,
    .fetch = fetch,
    .close = close,
};
