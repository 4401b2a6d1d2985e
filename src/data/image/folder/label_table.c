/* label_table.c — labels of images from tables such as train.csv.
 *
 *     the image column    the one that names most images
 *     the label column    by its header; else the only other one; else, without a header,
 *                         a word after the file name
 *     the split           a column named split or set; else the table's name or folder
 *
 * Contests number the images of each split from 1, so a table that is named after a split
 * applies only to the folder of that split.  If there is none, it moves images out of the
 * training set.  A sample submission names all test images, but its labels are made up. */

#include "data/image/folder/label_table.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/image/folder/name_index.h"
#include "data/io/file_name.h"
#include "data/rows/rows.h"
#include "data/tabular/label_checks.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { IMAGE_COLUMN_MAX = 64, DETECTED_KILOBYTES_MAX = 256 << 10, NO_COLUMN = -1 };

/* The usual names of a label column: in lower case, without separators, and in the order of
 * preference. */
static const char *const label_headers[] = {
    "label", "labels",  "class",   "classname", "labelname",  "category",  "target",
    "breed", "species", "classid", "labelid",   "categoryid", "diagnosis", NULL};
static const char *const split_headers[] = {"split", "set", "subset", NULL};

typedef struct table {
    tally_image_list *l;
    const tally_folder_rules *rules;
    tally_name_index *index;
    const char *name; /* for messages */
    int split;        /* that the table is named after */
    int part;         /* in which its images are sought; TALLY_NO_SPLIT: in any */
    bool is_named;    /* by an option */
    const char *path;
    tally_row_reader rows;
    json_t *first; /* owned: the texts of the first record, which may be the header */
    tally_column labels; /* owned; checked, and empty if they need no check */
    int image_column, label_column, split_column;
    size_t records;
    bool has_header;
} table;

/* ---- records ---- */

/* "" if the cell is absent or unreadable. */
static char *text_of(const tally_cell *c, char text[TALLY_WORD_MOST])
{
    if (!c || !tally_cell_text(c, text)) *text = '\0';
    return text;
}

static const tally_cell *cell_of(const table *t, int column)
{
    return column >= 0 && (size_t)column < t->rows.record.count
               ? &t->rows.record.cell[column]
               : NULL;
}

static const char *first_text(const table *t, int column)
{
    const char *own = json_string_value(json_array_get(t->first, (size_t)column));

    return own ? own : "";
}

/* Reads the file from its start, and visits each record below the header. */
static tally_status visit_rows(table *t, tally_status (*visit)(table *, void *),
                               void *context)
{
    bool found = true;

    TALLY_TRY(tally_row_reader_open(&t->rows, t->path));
    for (bool skips = t->has_header && !t->rows.has_objects; found; skips = false) {
        TALLY_TRY(tally_row_reader_next(&t->rows, &found));
        if (found && !skips) TALLY_TRY(visit(t, context));
    }
    return TALLY_OK;
}

static tally_indexed_image *find_image(const table *t, char *path)
{
    for (char *c = path; (c = strchr(c, '\\'));)
        *c = '/';
    return *path ? tally_name_index_find(t->index, path, t->part) : NULL;
}

/* ---- columns ---- */

static bool is_header(const char *text, const char *word)
{
    for (; *text; text++)
        if (!strchr("_- ", *text) && tolower((unsigned char)*text) != *word++)
            return false;
    return !*word;
}

static int find_header(const table *t, const char *const *words)
{
    for (; *words; words++)
        for (int k = 0; (size_t)k < t->rows.dialect.columns; k++)
            if (is_header(first_text(t, k), *words)) return k;
    return NO_COLUMN;
}

typedef struct matches {
    size_t images, score; /* a name with its extension scores twice */
    int part;
} matches;

static tally_status count_matches(table *t, void *context)
{
    char text[TALLY_WORD_MOST], *const *name = t->rows.dialect.name;
    matches *of = context;

    for (int k = 0; t->records == 0 && cell_of(t, k); k++)
        json_array_append_new(
            t->first, json_string(name ? name[k] : text_of(cell_of(t, k), text)));
    t->records++;
    for (int k = 0; k < IMAGE_COLUMN_MAX && cell_of(t, k); k++) {
        tally_indexed_image *image = find_image(t, text_of(cell_of(t, k), text));

        if (!image || !image->needs_label || image->columns >> k & 1) continue;
        image->columns |= UINT64_C(1) << k;
        of[k].images++;
        of[k].score += text[tally_image_stem_length(text)] ? 2 : 1;
        of[k].part = image->file->part;
    }
    return TALLY_OK;
}

/* A detected table must name half of a split's images, or name one in half of its rows. */
static tally_status find_image_column(table *t)
{
    matches of[IMAGE_COLUMN_MAX] = {0}, best = {0};
    size_t images = 0;

    for (size_t i = 0; i < t->index->count; i++)
        t->index->image[i].columns = 0;
    TALLY_TRY(visit_rows(t, count_matches, of));
    const int label = find_header(t, label_headers);

    for (int k = 0; k < IMAGE_COLUMN_MAX; k++) {
        /* The row index that pandas writes has no name. */
        of[k].score = 2 * of[k].score + (*first_text(t, k) != '\0');
        if (k == label || !of[k].images || of[k].score <= best.score) continue;
        best = of[k];
        t->image_column = k;
    }
    for (size_t i = 0; i < t->index->count; i++)
        images += t->index->image[i].file->part == best.part;
    if (!t->is_named && 2 * best.images < (t->records < images ? t->records : images))
        t->image_column = NO_COLUMN;
    return TALLY_OK;
}

static int find_named_column(const table *t, const char *name)
{
    char text[TALLY_WORD_MOST], key[TALLY_WORD_MOST], wanted[TALLY_WORD_MOST];
    uint64_t number;

    snprintf(text, sizeof text, "%s", name);
    tally_string_fold(text, wanted);
    for (int k = 0; t->has_header && (size_t)k < t->rows.dialect.columns; k++) {
        tally_string_fold(first_text(t, k), key);
        if (strcmp(key, wanted) == 0) return k;
    }
    return tally_text_count(name, &number) && number <= t->rows.dialect.columns
               ? (int)number - 1
               : NO_COLUMN;
}

static int detect_label_column(const table *t)
{
    int column = t->has_header ? find_header(t, label_headers) : NO_COLUMN, others = 0;
    double number;

    if (column != NO_COLUMN) return column;
    for (int k = 0; (size_t)k < t->rows.dialect.columns; k++) {
        if (k == t->image_column || k == t->split_column || !*first_text(t, k))
            continue;
        if (others++ == 0) column = k;
    }
    if (others < 2) return column;
    return !t->has_header && column == t->image_column + 1 &&
                   !tally_text_real(first_text(t, column), &number)
               ? column
               : NO_COLUMN;
}

static void find_label_column(table *t)
{
    const char *name = t->rules->column;
    char text[TALLY_WORD_MOST];

    snprintf(text, sizeof text, "%s", first_text(t, t->image_column));
    t->has_header = !find_image(t, text) && !text[tally_image_stem_length(text)] &&
                    !strpbrk(text, "0123456789");
    t->has_header |= find_header(t, label_headers) != NO_COLUMN && !find_image(t, text);
    t->has_header |= t->rows.has_objects;
    t->split_column = t->has_header ? find_header(t, split_headers) : NO_COLUMN;
    t->label_column = name ? find_named_column(t, name) : NO_COLUMN;
    if (t->label_column == NO_COLUMN && (!name || t->rules->is_test))
        t->label_column = detect_label_column(t);
}

static void describe_doubt(const table *t, char doubt[TALLY_LABEL_DOUBT_MAX])
{
    char text[TALLY_WORD_MOST], names[TALLY_NAME_LIST_TEXT_MAX];
    tally_name_list columns = {0};

    for (int k = 0; (size_t)k < t->rows.dialect.columns; k++) {
        if (k == t->image_column) continue;
        snprintf(text, sizeof text, "%d", k + 1);
        tally_name_list_add(&columns, t->has_header ? first_text(t, k) : text, NULL);
    }
    if (!columns.count)
        snprintf(doubt, TALLY_LABEL_DOUBT_MAX,
                 "%.120s names the images but has no other column", t->name);
    else
        snprintf(
            doubt, TALLY_LABEL_DOUBT_MAX,
            "the label column of %.120s is unknown; choose one of %.280s with --label COLUMN",
            t->name, tally_name_list_print(&columns, TALLY_NAMES_KEPT, names));
}

/* ---- labels ---- */

/* text <- the label of the current record; false if it has none. */
static bool read_label(const table *t, char text[TALLY_WORD_MOST])
{
    const tally_cell *c = cell_of(t, t->label_column);

    return *text_of(c, text) &&
           !tally_label_is_missing(c, &t->rows.dialect, (size_t)t->label_column, NULL);
}

static tally_status count_label(table *t, void *context)
{
    const tally_place place = {t->path, "field", t->rows.record.line,
                               (size_t)t->label_column + 1};
    tally_labels *l = context;
    char text[TALLY_WORD_MOST];

    if (!read_label(t, text)) return TALLY_OK;
    TALLY_TRY(tally_labels_take(l, place, text, &(int32_t){0}));
    l->at[tally_labels_find(l, text)].rows++;
    return TALLY_OK;
}

static tally_status check_labels(table *t)
{
    tally_labels *l = &t->labels.words;

    *l = (tally_labels){
        .most = SIZE_MAX, .words = true, .reals = true, .as_typed = true};
    TALLY_TRY(visit_rows(t, count_label, l));
    TALLY_TRY(tally_labels_end(l, NULL, 0));
    TALLY_SCOPED int32_t *order = tally_allocate(l->count + 1, sizeof *order);

    if (!order) return TALLY_FAIL(MEMORY, "no memory for %zu classes", l->count);
    return tally_labels_check(&t->labels, t->rules->alike, t->path, order);
}

static tally_status apply_record(table *t, void *checked)
{
    char text[TALLY_WORD_MOST];
    const tally_indexed_image *image =
        find_image(t, text_of(cell_of(t, t->image_column), text));
    int32_t class;

    t->l->unmatched_rows += !image;
    if (!image || !image->needs_label || !read_label(t, text)) return TALLY_OK;
    tally_image_file *f = image->file;
    const int32_t spelling = tally_labels_find(checked, text);

    if (spelling >= 0) tally_labels_name(checked, (size_t)spelling, text);
    if (t->rules->has_targets) {
        if (tally_decimal(text, &f->target) || fabs(f->target) > 1e100)
            return TALLY_FAIL(FORMAT, "%s: line %zu: target %s is not a number",
                              t->path, t->rows.record.line, text);
        snprintf(text, sizeof text, TALLY_TARGET_CLASS);
    }
    TALLY_TRY(tally_image_list_class(t->l, text, &class));
    if (f->class >= 0 && f->class != class)
        return TALLY_FAIL(
            FORMAT,
            "%s: line %zu gives %s the label %s, but it already has the label "
            "%s; an image has one class (multi-label classification is not supported), and --data.labels FILE names the one "
            "table to read",
            t->path, t->rows.record.line, image->path, text, t->l->class[f->class]);
    f->class = class;
    int split = tally_split_of_name(text_of(cell_of(t, t->split_column), text));

    if (split == TALLY_NO_SPLIT && !t->is_named) split = t->split;
    if (split != TALLY_NO_SPLIT && f->part == TALLY_TRAIN) f->set = (tally_split)split;
    return TALLY_OK;
}

static tally_status apply(table *t)
{
    char remark[TALLY_WORD_MOST + 8];

    snprintf(remark, sizeof remark, "column %d", t->label_column + 1);
    if (t->has_header)
        snprintf(remark, sizeof remark, "column %s", first_text(t, t->label_column));
    tally_name_list_add(&t->l->label_sources, t->name, remark);
    if (!t->rules->has_targets) TALLY_TRY(check_labels(t));
    return visit_rows(t, apply_record, &t->labels.words);
}

/* ---- tables ---- */

/* The last split in the path below the layout's base decides. */
static void choose_part(table *t, const tally_image_layout *layout, const char *path)
{
    char name[256];

    t->split = TALLY_NO_SPLIT;
    while (*path) {
        const size_t n = strcspn(path, "/");

        snprintf(name, sizeof name, "%.*s", (int)n, path);
        if (tally_split_of_name(name) != TALLY_NO_SPLIT)
            t->split = tally_split_of_name(name);
        path += n + (path[n] == '/');
    }
    t->part = t->split == TALLY_NO_SPLIT || *layout->folder[t->split] ? t->split
                                                                      : TALLY_TRAIN;
}

/* A detected file that is no table of labels is not an error.  *used: it gave labels. */
static tally_status read_table(table t, const char *path, char *doubt, bool *used)
{
    t.path = path;
    t.first = json_array();
    t.rows.request.content = TALLY_ROWS_LIST;
    t.image_column = t.label_column = NO_COLUMN;
    /* Only a table of labels must be valid text. */
    t.rows.request.encoding = t.is_named || t.rules->encoding.name
                                  ? t.rules->encoding
                                  : (tally_encoding){TALLY_UNDECLARED};
    tally_status status = find_image_column(&t);

    if (!status && t.image_column != NO_COLUMN) find_label_column(&t);
    if (status && status != TALLY_MEMORY && status != TALLY_UNSUPPORTED &&
        !t.is_named) {
        tally_error_clear();
        status = TALLY_OK;
    }
    t.rows.request.encoding = t.rules->encoding;
    *used = !status && t.label_column != NO_COLUMN;
    if (*used)
        status = apply(&t);
    else if (!status && t.image_column != NO_COLUMN &&
             (t.is_named || t.split <= TALLY_TRAIN))
        describe_doubt(&t, doubt);
    if (!status && !*used && t.is_named)
        status = *doubt ? TALLY_FAIL(FORMAT, "%s", doubt)
                        : TALLY_FAIL(FORMAT, "no column of %s names images of %s", path,
                                     t.l->root);
    json_decref(t.first);
    tally_column_close(&t.labels);
    tally_row_reader_close(&t.rows);
    return status;
}

/* A text file with the name of an image holds that image's annotations. */
static bool may_hold_labels(const table *t, const tally_image_file *f)
{
    const char *name = basename(t->name);
    char stem[256];

    if (f->class != TALLY_NO_CLASS || f->kilobytes > DETECTED_KILOBYTES_MAX ||
        tally_name_is_hidden(name) ||
        !tally_name_is_of(name, ".csv .tsv .txt .jsonl .parquet"))
        return false;
    snprintf(stem, sizeof stem, "%.*s", (int)(strrchr(name, '.') - name), name);
    if (tally_name_index_find(t->index, stem, TALLY_NO_SPLIT)) return false;
    for (char *c = stem; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return !strstr(stem, "submi") && !strstr(stem, "sample") &&
           !strstr(stem, "predict");
}

static tally_status read_tables(table t, const tally_image_layout *layout, char *doubt)
{
    const size_t base = strlen(layout->base);
    char path[TALLY_PATH_MOST];
    bool used;

    if (t.is_named) {
        t.name = t.rules->labels;
        choose_part(&t, layout, basename(t.name));
        return read_table(t, t.name, doubt, &used);
    }
    for (size_t i = 0; i < t.l->count; i++) {
        t.name = tally_image_list_name(t.l, i);
        if (!may_hold_labels(&t, &t.l->file[i])) continue;
        const bool is_below =
            strncmp(t.name, layout->base, base) == 0 && t.name[base] == '/';

        choose_part(&t, layout, t.name + (is_below ? base : 0));
        TALLY_TRY(tally_path(path, "%s/%s", t.l->root, t.name));
        TALLY_TRY(read_table(t, path, doubt, &used));
        if (used) t.l->file[i].class = TALLY_LABEL_FILE;
    }
    return TALLY_OK;
}

tally_status tally_label_tables_read(tally_image_list *l,
                                     const tally_image_layout *layout,
                                     const tally_folder_rules *rules,
                                     char doubt[TALLY_LABEL_DOUBT_MAX])
{
    tally_name_index index;
    const table t = {.l = l,
                     .rules = rules,
                     .index = &index,
                     .is_named = strcmp(rules->labels, "auto") != 0};
    bool is_needed = false;

    for (size_t i = 0; i < l->count; i++)
        is_needed |= l->file[i].class == TALLY_UNLABELED;
    if (!is_needed) return TALLY_OK;
    TALLY_TRY(tally_name_index_open(&index, l));
    const tally_status status = read_tables(t, layout, doubt);

    free(index.image);
    return status;
}
