/* csv_columns.c — guesses the column types of a CSV file and maps cells to features.
 *
 * An option or a declared type decides a column.  The others get the kind that the first rows
 * suggest, which ../blocks/kinds.c checks against all rows. */

#include "data/tabular/csv/csv_columns.h"

#include "base/scalar.h"
#include "base/text.h"
#include "data/tabular/csv/identifiers.h"
#include "data/tabular/csv/nested.h"
#include "data/tabular/label_checks.h"

#include <stdio.h>
#include <string.h>

/* ---- names ---- */

/* The error for an unknown column suggests a close name or lists all names. */
static tally_status report_unknown_name(const tally_dialect *f, const char *name)
{
    const char *nearest = NULL;
    char list[400] = "";
    size_t used = 0;

    if (f->columns == 1 && (!f->name || strpbrk(*f->name, ",;:\t")))
        return TALLY_FAIL(
            OPTION,
            "%s: there is no column %s: each line is one field; name the separator, "
            "as in --data.separator semicolon, or remove the quotes around whole lines",
            f->file, name);
    if (!f->name)
        return TALLY_FAIL(OPTION,
                          "%s: there is no column %s: the file has no header, so use a "
                          "number from 1 to %zu, or --data.header true",
                          f->file, name, f->columns);
    for (size_t k = 0; k < f->columns - f->absent; k++)
        tally_text_nearer(name, f->name[k], &nearest);
    for (size_t k = 0; k < f->columns - f->absent; k++)
        if (!tally_text_append(list, sizeof list, &used, "%s%s", k ? ", " : "",
                               f->name[k]))
            break;
    if (nearest)
        return TALLY_FAIL(OPTION, "%s: there is no column %s; did you mean %s?",
                          f->file, name, nearest);
    return TALLY_FAIL(OPTION, "%s: there is no column %s; %sthe columns are %s",
                      f->file, name,
                      strchr(name, ',') ? "a list is joined by +, and " : "", list);
}

/* *found <- the column with that name (in any case, if that is unambiguous), or else
 * with that number, from 1, if `by_number`. */
static tally_status find_column(const tally_dialect *f, const char *name,
                                bool by_number, size_t *found)
{
    const size_t count =
        tally_column_names_find(&f->index, name, f->notation.exact, found);
    uint64_t number;

    if (count == 1) return TALLY_OK;
    if (count)
        return TALLY_FAIL(FORMAT, "%s: %zu columns are named %s", f->file, count, name);
    if (!by_number || !tally_text_count(name, &number))
        return report_unknown_name(f, name);
    if (number < 1 || number > f->columns)
        return TALLY_FAIL(OPTION, "%s: %s is not a column, expected 1 to %zu%s",
                          f->file, name, f->columns,
                          f->name ? ""
                                  : "; if line 1 holds names, use --data.header true");
    *found = (size_t)number - 1;
    return TALLY_OK;
}

tally_status tally_csv_find_column(const tally_dialect *f, const char *name,
                                   size_t *found)
{
    return find_column(f, name, true, found);
}

/* ---- the training file ---- */

enum { MAX_LEVELS = 30 };

typedef enum listing { UNLISTED, IN_NUMBERS, IN_WORDS, IN_IGNORE } listing;

/* listed[k] <- `in` for each column of a list such as "id+name". */
static tally_status read_list(const tally_dialect *f, const char *list, listing in,
                              listing *listed)
{
    char item[TALLY_WORD_MOST];
    size_t found = 0;

    while (list && *list) {
        size_t length = tally_column_names_first(&f->index, list);

        snprintf(item, sizeof item, "%.*s", (int)length, list);
        TALLY_TRY(find_column(f, item, true, &found));
        listed[found] = in;
        list += length + (list[length] == '+');
    }
    return TALLY_OK;
}

/* Writers without a schema store numbers as strings.  A word or a leading zero shows that strings are codes. */
static bool has_only_numbers(const tally_profile *p)
{
    return p->numbers == p->values && !(p->points && p->commas) &&
           !(p->has_leading_zero && p->whole == p->numbers);
}

bool tally_csv_is_text(size_t values, size_t words, size_t distinct)
{
    return 2 * words > values || (words >= 3 && 50 * words >= values &&
                                  distinct <= MAX_LEVELS && 4 * distinct <= values);
}

bool tally_csv_has_durations(size_t values, size_t durations, size_t ratios,
                             size_t distinct)
{
    return durations > values / 2 && durations > ratios &&
           (durations >= values ||
            !tally_csv_is_text(values, values - durations, distinct));
}

static tally_column_kind infer_kind(const tally_dialect *f, size_t k)
{
    const tally_profile *p = &f->profile[k];

    if (p->type == TALLY_TYPE_STRING && has_only_numbers(p)) return TALLY_NUMBER;
    if (p->type >= TALLY_TYPE_STRING) return TALLY_CATEGORY;
    if (p->values == 0 || (p->type && !p->numbers)) return TALLY_NUMBER;
    return tally_csv_is_text(p->values, p->values - p->numbers, p->distinct) ||
                   (p->padded && p->bare == p->numbers)
               ? TALLY_CATEGORY
               : TALLY_NUMBER;
}

bool tally_csv_embeds(const tally_csv *o)
{
    enum { DEFAULT_WORDS = 100 };

    return o->embed == TALLY_EMBED_TRUE ||
           (o->embed == TALLY_EMBED_AUTO && o->words_most == DEFAULT_WORDS);
}

tally_labels tally_csv_categories(const tally_csv *o, bool is_label)
{
    const size_t max =
        tally_max(o->words_most, tally_csv_embeds(o) ? TALLY_VOCABULARY_MAX : 0);

    return (tally_labels){.most = (size_t)(is_label ? o->classes_most : max + 1),
                          .words = true,
                          .reals = true,
                          .as_typed = true};
}

static tally_status describe_column(tally_column *c, const tally_csv *o,
                                    const tally_dialect *f, size_t k, listing listed)
{
    const char *why = listed == IN_IGNORE ? "listed in ignore" : NULL;

    for (size_t i = 0; i < o->reserved_count; i++)
        if (o->reserved[i].at == k) why = o->reserved[i].why;
    if (f->notation.exact && !why) listed = IN_NUMBERS;
    if (!listed && f->profile[k].type == TALLY_TYPE_CATEGORY && !f->profile[k].is_index)
        listed = IN_WORDS;
    if (f->profile[k].is_split) why = TALLY_SPLIT_REASON;
    if (listed == UNLISTED && !why) why = tally_index_reason(f, k);
    c->is_duration =
        !f->notation.exact &&
        tally_csv_has_durations(f->profile[k].values, f->profile[k].durations,
                                listed == IN_NUMBERS ? 0 : f->profile[k].ratios,
                                f->profile[k].distinct);
    if (!listed && c->is_duration) listed = IN_NUMBERS;
    c->kind = why                    ? TALLY_IGNORED
              : listed == IN_NUMBERS ? TALLY_NUMBER
              : listed == IN_WORDS   ? TALLY_CATEGORY
                                     : infer_kind(f, k);
    c->declared = listed != UNLISTED;
    if (o->dates && c->kind == TALLY_CATEGORY && !c->declared)
        c->date = tally_date_detect(&f->profile[k].dates, f->profile[k].values,
                                    o->date_order);
    if (c->date.order) c->kind = TALLY_NUMBER;
    if (f->profile[k].type == TALLY_TYPE_STRING && c->kind == TALLY_NUMBER) {
        c->takes_words = !c->declared && !*f->profile[k].unit;
        if (f->profile[k].commas > f->profile[k].points) c->mark = ',';
    }
    c->by = 1;
    c->words = tally_csv_categories(o, false);
    memcpy(c->unit, f->profile[k].unit, sizeof c->unit);
    if (why) snprintf(c->why, sizeof c->why, "%s", why);
    c->name = strdup(f->name ? f->name[k] : "");
    return c->name ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a column's name");
}

static tally_status describe_label(tally_schema *schema, const tally_csv *o,
                                   listing listed)
{
    tally_column *c = &schema->target, *own = &schema->column[schema->label];

    c->kind = o->target || o->regression == TALLY_REGRESSION_TRUE ? TALLY_NUMBER
                                                                  : TALLY_CATEGORY;
    c->declared = true;
    c->is_duration = own->is_duration;
    c->by = 1;
    c->words = tally_csv_categories(o, true);
    c->words.reals = listed == IN_WORDS;
    c->words.as_typed = !schema->exact;
    memcpy(c->unit, own->unit, sizeof c->unit);
    own->kind = TALLY_IGNORED;
    snprintf(own->why, sizeof own->why, "%s", "it is the label");
    c->name = strdup(own->name);
    return c->name ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a column's name");
}

const char *tally_csv_text_advice(const tally_dialect *f, double blanks)
{
    for (const tally_profile *p = f->profile; p < f->profile + f->columns; p++)
        if (p->words > (blanks + 0.5) * (double)p->values)
            return "; to classify texts, name a published model, such as --model distilbert/distilbert-base-uncased";
    return "";
}

static tally_status find_label(const tally_dialect *f, const tally_csv *o,
                               size_t *found)
{
    const char *label = o->target ? o->target : o->label;

    *found = f->label - 1;
    if (f->label && (!label || (f->label_name && strcmp(label, f->label_name) == 0)))
        return TALLY_OK;
    TALLY_TRY(tally_label_check_column(f, label));
    if (label) return find_column(f, label, true, found);
    return TALLY_FAIL(OPTION,
                      "data csv: label is required: give the column to predict, by "
                      "name or by number from 1, with --label for classes or --target "
                      "for regression%s",
                      tally_csv_text_advice(f, 2));
}

tally_status tally_csv_describe(tally_schema *schema, const tally_csv *o,
                                const tally_dialect *f)
{
    TALLY_SCOPED listing *listed = tally_allocate(f->columns, sizeof *listed);

    schema->column = tally_allocate(f->columns + 1, sizeof *schema->column);
    if (!listed || !schema->column)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", f->columns);
    TALLY_TRY(find_label(f, o, &schema->label));
    TALLY_TRY(read_list(f, o->numbers, IN_NUMBERS, listed));
    TALLY_TRY(read_list(f, o->words, IN_WORDS, listed));
    TALLY_TRY(read_list(f, o->ignore, IN_IGNORE, listed));
    schema->named = f->name != NULL;
    schema->separator = f->separator;
    while (schema->count < f->columns) {
        const size_t k = schema->count++;

        TALLY_TRY(describe_column(&schema->column[k], o, f, k, listed[k]));
    }
    return describe_label(schema, o, listed[schema->label]);
}

tally_status tally_csv_reorder(tally_schema *schema, const tally_dialect *f,
                               const json_t *names)
{
    TALLY_SCOPED size_t *from = tally_allocate(f->columns, sizeof *from);
    TALLY_SCOPED bool *is_listed = tally_allocate(f->columns, sizeof *is_listed);
    TALLY_SCOPED tally_column *old = tally_allocate(f->columns, sizeof *old);
    const size_t label = schema->label;

    if (!from || !is_listed || !old)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", f->columns);
    memcpy(old, schema->column, f->columns * sizeof *old);
    for (size_t i = 0, count = 0, k; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (tally_column_names_find(&f->index, name, false, &k) != 1 || is_listed[k])
            continue;
        is_listed[k] = true;
        from[count++] = k;
    }
    for (size_t k = 0, i = 0; k < f->columns; k++) {
        if (!is_listed[k]) continue;
        if (from[i] == label) schema->label = k;
        schema->column[k] = old[from[i++]];
    }
    return TALLY_OK;
}

/* ---- any file ---- */

static tally_status refuse_absent(const tally_dialect *f, const char *name)
{
    report_unknown_name(f, name);
    return TALLY_FAIL(FORMAT, "%s; the model is trained with it",
                      tally_error_sentence());
}

static bool has_column(const tally_dialect *f, const char *name, size_t k)
{
    const size_t own = f->columns - f->absent;

    return (k < own && strcmp(f->name[k], name) == 0) ||
           (tally_column_names_find(&f->index, name, f->notation.exact, &k) &&
            (k < own || f->profile[k].is_item));
}

tally_status tally_csv_add_absent(tally_row_reader *file, const tally_schema *schema,
                                  bool labelled, bool has_parts)
{
    const tally_dialect *f = &file->dialect;
    const bool is_json = file->keys != NULL;
    json_auto_t *absent = json_array();
    size_t present = 0, known = 0;

    for (size_t k = 0; f->name && k < schema->count; k++) {
        const tally_column *c = &schema->column[k];
        const bool is_there = !*c->name || has_column(f, c->name, k);

        known += is_there;
        present += is_there && c->kind != TALLY_IGNORED;
        if (is_there || (k == schema->label ? !labelled : c->kind == TALLY_IGNORED))
            continue;
        /* The keys of JSON are those of its first objects, and writers omit nulls. */
        if (k == schema->label
                ? !is_json || (!has_parts && f->seen < TALLY_PREVIEW_RECORDS - 1)
                : !is_json && !has_parts && !c->has_indicator && !c->is_optional)
            return refuse_absent(f, c->name);
        json_array_append_new(absent, json_string(c->name));
    }
    const size_t count = json_array_size(absent);
    const bool is_unrelated =
        count > present && f->columns - f->absent > known + present;

    if (count && (is_unrelated || (!present && !is_json)))
        return refuse_absent(f, json_string_value(json_array_get(absent, 0)));
    return tally_row_reader_add_absent(file, absent);
}

/* A column that is where it was in training needs no search, and may share its name. */
static tally_status match_name(const tally_dialect *f, const char *name, size_t k,
                               size_t *cell)
{
    *cell = k;
    if (k < f->columns && strcmp(f->name[k], name) == 0) return TALLY_OK;
    return find_column(f, name, false, cell);
}

/* Without names, a file has the training columns; the label may be absent if it is not
 * needed. */
static tally_status match(const tally_dialect *f, const tally_schema *schema, size_t k,
                          bool labelled, size_t *cell)
{
    const char *name = schema->column[k].name;
    const bool lacks_label = !labelled && f->columns + 1 == schema->count;

    if (f->name && *name) return match_name(f, name, k, cell);
    *cell = k - (lacks_label && k > schema->label);
    if (f->columns == schema->count || lacks_label) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT, "%s has %zu column%s, expected %zu as in the training file", f->file,
        f->columns, tally_text_plural(f->columns), schema->count);
}

tally_status tally_csv_match(tally_csv_slot *slot, size_t *count,
                             const tally_dialect *dialect, tally_schema *schema,
                             const tally_frame *f, bool labelled)
{
    *count = 0;
    for (size_t k = 0; k < schema->count; k++) {
        if (schema->column[k].kind == TALLY_IGNORED) continue;
        tally_csv_slot *s = &slot[(*count)++];
        *s = (tally_csv_slot){0, f->place[k], k, &schema->column[k]};
        TALLY_TRY(match(dialect, schema, k, labelled, &s->cell));
    }
    if (!labelled) return TALLY_OK;
    tally_csv_slot *last = &slot[(*count)++];
    *last = (tally_csv_slot){0, f->width - 1, schema->count, &schema->target};
    return match(dialect, schema, schema->label, true, &last->cell);
}
