/* csv_columns.c — infers the column types of a CSV file and maps cells to features.
 *
 *     listed in `ignore`             dropped
 *     no values                      dropped
 *     1, 2, 3, ... unnamed or named like id; an unnamed first column of strings
 *                                    dropped: a row index or identifier
 *     mostly numbers                 numeric, unless listed in `words`
 *     otherwise                      categorical */

#include "data/tabular/csv/csv_columns.h"

#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { MIN_INDEX_ROWS = 8 }; /* fewer consecutive numbers may be a coincidence */

/* Whether a list "id+name" has a column, by its name or its number from 1. */
static bool list_has_column(const char *list, const tally_dialect *f, size_t k)
{
    char item[TALLY_WORD_MOST];
    uint64_t number;

    while (list && *list) {
        size_t length = strcspn(list, "+");

        snprintf(item, sizeof item, "%.*s", (int)length, list);
        if (f->name && strcasecmp(f->name[k], item) == 0) return true;
        if (tally_text_count(item, &number) && number == k + 1) return true;
        list += length + (list[length] == '+');
    }
    return false;
}

/* ---- names ---- */

/* The error for an unknown column suggests a close name or lists all names. */
static tally_status report_unknown_name(const tally_dialect *f, const char *file,
                                        const char *name)
{
    const char *nearest = NULL;
    char list[400] = "";
    size_t used = 0;

    if (!f->name)
        return TALLY_FAIL(OPTION,
                          "%s: there is no column %s: the file has no header, so use a "
                          "number from 1 to %zu",
                          file, name, f->columns);
    for (size_t k = 0; k < f->columns; k++)
        tally_text_nearer(name, f->name[k], &nearest);
    for (size_t k = 0; k < f->columns; k++)
        if (!tally_text_append(list, sizeof list, &used, "%s%s", k ? ", " : "",
                               f->name[k]))
            break;
    if (nearest)
        return TALLY_FAIL(OPTION, "%s: there is no column %s; did you mean %s?", file,
                          name, nearest);
    return TALLY_FAIL(OPTION, "%s: there is no column %s; the columns are %s", file,
                      name, list);
}

/* *found <- the column with that name (in any case, if that is unambiguous), or else
 * with that number, from 1. */
static tally_status find_column(const tally_dialect *f, const char *file,
                                const char *name, size_t *found)
{
    tally_column_matches m = tally_column_names_find(&f->index, name);
    size_t same = m.same, similar = f->notation.exact ? 0 : m.similar;
    uint64_t number;

    if (same || similar) *found = m.column;
    if (same > 1 || (!same && similar > 1))
        return TALLY_FAIL(FORMAT, "%s: %zu columns are named %s", file,
                          same ? same : similar, name);
    if (same || similar) return TALLY_OK;
    if (!tally_text_count(name, &number)) return report_unknown_name(f, file, name);
    if (number < 1 || number > f->columns)
        return TALLY_FAIL(OPTION, "%s: label=%s is not a column, expected 1 to %zu",
                          file, name, f->columns);
    *found = (size_t)number - 1;
    return TALLY_OK;
}

/* ---- the training file ---- */

/* Names that programs give to a row index. */
static bool is_index_name(const char *name)
{
    static const char *const names[] = {"",           "x",        "#",      "no",
                                        "nr",         "row",      "index",  "number",
                                        "unnamed: 0", "rownames", "row_id", NULL};
    size_t n = strlen(name);

    for (const char *const *known = names; *known; known++)
        if (strcasecmp(*known, name) == 0) return true;
    if (strcmp(name, "X") == 0) return true; /* R's name for an unnamed column */
    return n >= 2 && strcasecmp(name + n - 2, "id") == 0;
}

/* Why a column is dropped; NULL if it is a feature. */
static const char *drop_reason(const tally_csv *o, const tally_dialect *f, size_t k)
{
    if (list_has_column(o->ignore, f, k)) return "listed in ignore";
    if (f->notation.exact) return NULL;
    if (f->empty[k]) return "no values";
    if (f->is_index[k] &&
        (f->name ? is_index_name(f->name[k]) : k == 0 && f->seen >= MIN_INDEX_ROWS))
        return "row index";
    if (k == 0 && f->name && !*f->name[0] && !f->number[0]) return "row identifier";
    return NULL;
}

static tally_status describe_column(tally_column *c, const tally_csv *o,
                                    const tally_dialect *f, size_t k)
{
    const char *why = drop_reason(o, f, k);
    bool number =
        f->notation.exact || (f->number[k] && !list_has_column(o->words, f, k));

    c->kind = why ? TALLY_IGNORED : number ? TALLY_NUMBER : TALLY_CATEGORY;
    c->by = 1;
    c->words =
        (tally_labels){.most = (size_t)o->words_most + 1, .words = true, .reals = true};
    if (why) snprintf(c->why, sizeof c->why, "%s", why);
    c->name = strdup(f->name ? f->name[k] : "");
    return c->name ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a column's name");
}

static tally_status describe_label(tally_schema *schema, const tally_csv *o)
{
    tally_column *c = &schema->target, *own = &schema->column[schema->label];

    c->kind = o->target ? TALLY_NUMBER : TALLY_CATEGORY;
    c->by = 1;
    c->words = (tally_labels){.most = (size_t)o->classes_most, .words = true};
    own->kind = TALLY_IGNORED;
    snprintf(own->why, sizeof own->why, "%s", "it is the label");
    c->name = strdup(own->name);
    return c->name ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a column's name");
}

/* Every name in the list must be a column. */
static tally_status check_list(const char *list, const tally_dialect *f,
                               const char *file)
{
    char item[TALLY_WORD_MOST];
    size_t found;

    while (list && *list) {
        size_t length = strcspn(list, "+");

        snprintf(item, sizeof item, "%.*s", (int)length, list);
        TALLY_TRY(find_column(f, file, item, &found));
        list += length + (list[length] == '+');
    }
    return TALLY_OK;
}

static tally_status find_label(const tally_dialect *f, const tally_csv *o,
                               const char *file, size_t *found)
{
    const char *label = o->target ? o->target : o->label;

    *found = f->label - 1;
    if (f->label && (!label || (f->label_name && strcmp(label, f->label_name) == 0)))
        return TALLY_OK;
    if (label) return find_column(f, file, label, found);
    return TALLY_FAIL(OPTION,
                      "data csv: label is required: give the column to predict, by "
                      "name or by number from 1, with --label for classes or --target "
                      "for regression");
}

tally_status tally_csv_describe(tally_schema *schema, const tally_csv *o,
                                const tally_dialect *dialect, const char *file)
{
    TALLY_TRY(find_label(dialect, o, file, &schema->label));
    TALLY_TRY(check_list(o->ignore, dialect, file));
    TALLY_TRY(check_list(o->words, dialect, file));
    schema->column = calloc(dialect->columns + 1, sizeof *schema->column);
    if (!schema->column)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", dialect->columns);
    schema->named = dialect->name != NULL;
    schema->fills = o->fill;
    while (schema->count < dialect->columns) {
        tally_column *c = &schema->column[schema->count++];

        TALLY_TRY(describe_column(c, o, dialect, schema->count - 1));
    }
    return describe_label(schema, o);
}

/* ---- any file ---- */

static tally_status match_name(const tally_dialect *f, const tally_column *c,
                               const char *file, size_t *cell)
{
    tally_status status = find_column(f, file, c->name, cell);

    if (status != TALLY_OPTION) return status;
    return TALLY_FAIL(FORMAT, "%s; the model was trained with it",
                      tally_error_sentence());
}

/* A file without a header has the training columns, with or without the label. */
static tally_status match_position(const tally_dialect *f, const tally_schema *schema,
                                   size_t column, const char *file, size_t *cell)
{
    bool unlabelled_file = f->columns + 1 == schema->count;

    if (f->columns != schema->count && !unlabelled_file)
        return TALLY_FAIL(FORMAT,
                          "%s has %zu columns, expected %zu as in the training file",
                          file, f->columns, schema->count);
    *cell = column - (unlabelled_file && column > schema->label);
    return TALLY_OK;
}

static tally_status match_label(const tally_dialect *f, const tally_schema *schema,
                                const char *file, size_t *cell)
{
    if (schema->named && f->name) return match_name(f, &schema->target, file, cell);
    *cell = schema->label;
    if (f->columns == schema->count) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s has %zu columns, expected %zu as in the training file", file,
                      f->columns, schema->count);
}

tally_status tally_csv_match(tally_csv_slot *slot, size_t *count,
                             const tally_dialect *dialect, const tally_schema *schema,
                             const tally_frame *f, bool labelled, const char *file)
{
    *count = 0;
    for (size_t i = 0; i < schema->count; i++) {
        const tally_column *c = &schema->column[i];
        size_t cell = 0;

        if (c->kind == TALLY_IGNORED) continue;
        if (schema->named && dialect->name && *c->name)
            TALLY_TRY(match_name(dialect, c, file, &cell));
        else
            TALLY_TRY(match_position(dialect, schema, i, file, &cell));
        slot[(*count)++] = (tally_csv_slot){cell, f->place[i], i};
    }
    if (!labelled) return TALLY_OK;
    tally_csv_slot *last = &slot[(*count)++];
    *last = (tally_csv_slot){0, f->width - 1, schema->count};
    return match_label(dialect, schema, file, &last->cell);
}
