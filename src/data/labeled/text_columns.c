/* text_columns.c — finds the texts and the label among the columns of a table.
 *
 *     the label    by an option, or named label, or the one column without sentences of two
 *     the texts    by an option, or a pair with usual names, or the column named text, or the
 *                  one with at least three times as many words as any other
 *
 * Anything else is an error rather than a guess. */

#include "data/labeled/text_columns.h"

#include "base/text.h"
#include "data/tabular/csv/cells.h"
#include "data/tabular/label_checks.h"

#include <stdio.h>
#include <string.h>

static const size_t none = SIZE_MAX;

static const char *const usual_pairs[][2] = {
    {"sentence1", "sentence2" },
    {"premise",   "hypothesis"},
    {"question1", "question2" },
    {"question",  "sentence"  },
    {"text1",     "text2"     },
    {"text_a",    "text_b"    },
    {"text",      "text_pair" },
    {"query",     "passage"   }
};

static const char *name_of(const tally_dialect *t, size_t k)
{
    return t->name && k != none ? t->name[k] : "";
}

/* Exactly, or else in any letter case. */
static size_t find_name(const tally_dialect *t, const char *name)
{
    size_t k;

    return *name && tally_column_names_find(&t->index, name, false, &k) ? k : none;
}

static void append_name(const tally_dialect *t, size_t k, char *text, size_t capacity,
                        size_t *used)
{
    char name[48];

    tally_string_cut(name_of(t, k), name, sizeof name);
    if (*name)
        tally_text_append(text, capacity, used, "%s", name);
    else
        tally_text_append(text, capacity, used, "%zu", k + 1);
}

static const char *list_columns(const tally_dialect *t, char text[400])
{
    size_t used = 0;

    text[0] = '\0';
    for (size_t k = 0; k < t->columns; k++) {
        if (k) tally_text_append(text, 400, &used, ", ");
        append_name(t, k, text, 400, &used);
    }
    return text;
}

/* Finds a column by its name, or its number from 1. */
static tally_status find_column(const tally_dialect *t, const char *name, size_t *at)
{
    char list[400];
    uint64_t number;

    *at = find_name(t, name);
    if (*at == none && tally_text_count(name, &number) && number >= 1 &&
        number <= t->columns)
        *at = (size_t)number - 1;
    if (*at != none) return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s: there is no column %.100s; the columns are %s",
                      t->file, name, list_columns(t, list));
}

/* The column with evidently the most words, other than `skipped`; or none. */
static size_t find_wordiest(const tally_dialect *t, size_t skipped)
{
    double best = 0, second = 0;
    size_t found = none;

    for (size_t k = 0; k < t->columns; k++) {
        const double words = k == skipped ? 0 : t->profile[k].words;

        if (words > second) second = words < best ? words : best;
        if (words <= best) continue;
        best = words;
        found = k;
    }
    return best >= 3 * second ? found : none;
}

static tally_status choose_label(const tally_dialect *t, const tally_labeled_text *o,
                                 size_t *at)
{
    const char *named = o->target ? o->target : o->label;
    char list[400];

    TALLY_TRY(tally_label_check_column(t, named));
    if (named) return find_column(t, named, at);
    *at = find_name(t, "label");
    if (*at == none) *at = find_name(t, "labels");
    if (*at == none && t->columns == 2 && find_wordiest(t, none) != none)
        *at = 1 - find_wordiest(t, none);
    if (*at != none) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "%s: name the column to predict, with --label for classes or --target for regression; the columns are %s",
        t->file, list_columns(t, list));
}

/* "review" or "question+answer". */
static tally_status read_texts(const tally_dialect *t, const char *names, size_t at[2],
                               size_t *count)
{
    const char *end = names + tally_column_names_first(&t->index, names),
               *plus = *end && find_name(t, names) == none ? end : NULL;
    char first[TALLY_WORD_MOST];

    *count = plus ? 2 : 1;
    snprintf(first, sizeof first, "%.*s",
             (int)(plus ? (size_t)(plus - names) : strlen(names)), names);
    if (plus && strchr(plus + 1, '+') && find_name(t, plus + 1) == none)
        return TALLY_FAIL(OPTION, "--data.text takes one column or two, not %.200s",
                          names);
    TALLY_TRY(find_column(t, first, &at[0]));
    return plus ? find_column(t, plus + 1, &at[1]) : TALLY_OK;
}

static tally_status choose_texts(const tally_dialect *t, size_t at[3], size_t *count)
{
    char list[400];

    *count = 2;
    for (size_t i = 0; i < sizeof usual_pairs / sizeof *usual_pairs; i++) {
        at[0] = find_name(t, usual_pairs[i][0]);
        at[1] = find_name(t, usual_pairs[i][1]);
        if (at[0] != none && at[1] != none) return TALLY_OK;
    }
    *count = 1;
    at[0] = t->columns == 1 ? 0 : find_name(t, "text");
    if (at[0] == none || at[0] == at[TALLY_LABEL_COLUMN])
        at[0] = find_wordiest(t, at[TALLY_LABEL_COLUMN]);
    if (at[0] != none) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "%s: no column is evidently the text; name it with --data.text COLUMN, or a pair with --data.text FIRST+SECOND; the columns are %s",
        t->file, list_columns(t, list));
}

/* Column i of the schema.  Without names, a file has the columns of training, those without the
 * label, or only the texts. */
static tally_status match(const tally_dialect *t, const tally_text_schema *s, size_t i,
                          bool needs_labels, size_t *at)
{
    char list[400];

    if (t->name && *s->name[i]) {
        *at = find_name(t, s->name[i]);
        if (*at != none) return TALLY_OK;
        return TALLY_FAIL(
            FORMAT,
            "%s: there is no column %s, which the model was trained with; name one of %s with %s",
            t->file, s->name[i], list_columns(t, list),
            i == TALLY_LABEL_COLUMN ? "--label" : "--data.text");
    }
    *at = t->columns == s->columns ? s->at[i]
          : t->columns == s->texts ? i
                                   : s->at[i] - (s->at[i] > s->at[TALLY_LABEL_COLUMN]);
    if (*at < t->columns &&
        (t->columns == s->columns ||
         (!needs_labels && (t->columns == s->texts || t->columns + 1 == s->columns))))
        return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s has %zu column%s, expected %zu as in the training file",
                      t->file, t->columns, tally_text_plural(t->columns), s->columns);
}

/* Positions stand in for names only if the labels or the longest texts are where training had them. */
static tally_status check_positions(const tally_dialect *t, const tally_text_schema *s,
                                    const size_t at[3])
{
    const size_t label = s->at[TALLY_LABEL_COLUMN];
    char word[TALLY_WORD_MOST];
    bool is_evident = true;

    if (t->columns == s->columns && label < t->columns && t->profile[label].values &&
        tally_cell_text(&t->profile[label].first, word) &&
        tally_labels_find(&s->target.words, word) >= 0)
        return TALLY_OK;
    for (size_t k = 0; k < t->columns; k++)
        for (size_t i = 0; i < s->texts && k != at[0] && k != at[1]; i++)
            is_evident &= t->profile[at[i]].words >= 3 * t->profile[k].words;
    if (is_evident) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s has no column names of training, and column %zu may not be the text; name it with --data.text COLUMN, or use --data.separator none for one text per line",
        t->file, at[0] + 1);
}

/* Refuses a name that two columns have, since either could be meant. */
static tally_status check_names(const tally_dialect *t, const size_t at[3],
                                const tally_labeled_text *o)
{
    for (size_t i = 0; i <= TALLY_LABEL_COLUMN; i++) {
        const char *name = name_of(t, at[i]), *option = i < TALLY_LABEL_COLUMN ? o->text
                                                        : o->target ? o->target
                                                                    : o->label;

        if (*name && tally_column_names_find(&t->index, name, true, &(size_t){0}) > 1 &&
            (!option || find_name(t, option) != none))
            return TALLY_FAIL(
                FORMAT,
                "%s: several columns are named %s; give the number of one to %s",
                t->file, name, i < TALLY_LABEL_COLUMN ? "--data.text" : "--label");
    }
    return TALLY_OK;
}

void tally_text_columns_record(tally_text_schema *s, const size_t at[3], size_t texts,
                               const tally_dialect *t)
{
    s->texts = texts;
    s->columns = t->columns;
    s->separator = t->separator;
    for (size_t i = 0; i <= TALLY_LABEL_COLUMN; i++) {
        s->at[i] = at[i] == none ? 0 : at[i];
        tally_string_cut(name_of(t, at[i]), s->name[i], sizeof s->name[i]);
    }
}

tally_status tally_text_columns_find(size_t at[3], const tally_dialect *t,
                                     const tally_labeled_text *o,
                                     tally_text_schema *schema, bool needs_labels)
{
    const bool is_known = schema->texts > 0;
    const bool matches =
        is_known && (!t->name || *schema->name[0] || *schema->name[TALLY_LABEL_COLUMN]);
    size_t texts = schema->texts;

    at[0] = at[1] = at[TALLY_LABEL_COLUMN] = none;
    if (needs_labels)
        TALLY_TRY(
            matches && !o->label && !o->target
                ? match(t, schema, TALLY_LABEL_COLUMN, true, &at[TALLY_LABEL_COLUMN])
                : choose_label(t, o, &at[TALLY_LABEL_COLUMN]));
    if (o->text) TALLY_TRY(read_texts(t, o->text, at, &texts));
    if (!o->text && !matches) TALLY_TRY(choose_texts(t, at, &texts));
    for (size_t i = 0; !o->text && matches && i < texts; i++)
        TALLY_TRY(match(t, schema, i, needs_labels, &at[i]));
    if (texts == 1) at[1] = none;
    if (is_known && texts != schema->texts)
        return TALLY_FAIL(FORMAT, "the model was trained on %s; --data.text names %s",
                          texts == 1 ? "pairs of texts" : "single texts",
                          texts == 1 ? "one" : "a pair");
    if (needs_labels &&
        (at[0] == at[TALLY_LABEL_COLUMN] || at[1] == at[TALLY_LABEL_COLUMN]))
        return TALLY_FAIL(OPTION, "%s: column %zu cannot be both a text and the label",
                          t->file, at[TALLY_LABEL_COLUMN] + 1);
    if (matches && !t->name && !o->text && !needs_labels)
        TALLY_TRY(check_positions(t, schema, at));
    TALLY_TRY(check_names(t, at, o));
    if (needs_labels && o->words && !is_known) {
        size_t words;

        TALLY_TRY(find_column(t, o->words, &words));
        if (words != at[TALLY_LABEL_COLUMN] || o->target)
            return TALLY_FAIL(OPTION,
                              "%s: --data.words %s is not the column of the classes",
                              t->file, o->words);
    }
    if (!is_known) tally_text_columns_record(schema, at, texts, t);
    return TALLY_OK;
}

void tally_text_columns_describe(const size_t at[3], const tally_dialect *t,
                                 size_t texts, char *text, size_t capacity)
{
    enum { SHOWN = 6 };

    size_t used = strlen(text), others = 0;

    for (size_t i = 0; i <= TALLY_LABEL_COLUMN; i++) {
        if (at[i] == none) continue;
        tally_text_append(text, capacity, &used, "%s",
                          i == TALLY_LABEL_COLUMN ? "; label from column "
                          : i                     ? " and "
                          : texts == 2            ? "pairs of texts from columns "
                                                  : "text from column ");
        append_name(t, at[i], text, capacity, &used);
    }
    for (size_t k = 0; k < t->columns && others <= SHOWN; k++) {
        if (k == at[0] || k == at[1] || k == at[TALLY_LABEL_COLUMN]) continue;
        tally_text_append(text, capacity, &used, "%s%s",
                          others ? ", " : "; not used: ", others == SHOWN ? "..." : "");
        if (others++ < SHOWN) append_name(t, k, text, capacity, &used);
    }
}

tally_status tally_text_range_open(tally_row_reader *r, const char *path,
                                   const tally_file_range *range,
                                   const tally_labeled_text *o,
                                   tally_text_schema *known, bool needs_labels,
                                   bool *has_rows)
{
    const char *label = o->target ? o->target : o->label;
    tally_column columns[3];
    const tally_schema trained = {.count = 3,
                                  .column = columns,
                                  .separator = known->separator,
                                  .named = *known->name[0] != '\0'};

    for (size_t i = 0; i < 3; i++)
        columns[i] = (tally_column){known->name[i],
                                    i < known->texts ? TALLY_NUMBER : TALLY_IGNORED};
    r->request =
        (tally_row_request){TALLY_ROWS_TEXTS,
                            r->request.encoding,
                            o->header,
                            o->separator,
                            o->quotes,
                            .notation.missing = o->missing,
                            .notation.no_defaults = !o->default_missing,
                            .label = label ? label : known->name[TALLY_LABEL_COLUMN],
                            .text = o->text ? o->text : known->name[0],
                            .trained = known->texts ? &trained : NULL,
                            .may_be_one_column = !needs_labels && known->texts < 2,
                            .partitions = r->request.partitions};
    const tally_status status = tally_range_open_rows(r, path, range, has_rows);

    r->request.trained = NULL;
    return status;
}

tally_status tally_text_rows_open(tally_row_reader *r, const char *path,
                                  const tally_labeled_text *o, tally_text_schema *known,
                                  bool needs_labels)
{
    return tally_text_range_open(r, path, NULL, o, known, needs_labels, &(bool){false});
}
