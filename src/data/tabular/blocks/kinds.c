/* kinds.c — checks the kind of each column, which the first rows have suggested, against all rows.
 *
 *     more than four fifths are dates                                a date
 *     most are durations or times of day                             a number, without further tests
 *     half are numbers                                               a number, except for:
 *         a few levels with a word among them: 2, 3, 4, "5 or more"  categories
 *         codes: 02134, 64-bit ids, or several such as 140A          categories
 *         integers whose values have effects of their own            a number with levels
 *         those that are named like an id, or are very large         categories
 *     otherwise                                                      categories
 *     a label of counts, with hundreds of values or few repeated     a regression target
 *
 * An option or a declared type overrides these rules.  If they change the plan, the units are read again. */

#include "base/scalar.h"
#include "base/text.h"
#include "data/blocks/hosts.h"
#include "data/messages/advice.h"
#include "data/note.h"
#include "data/tabular/blocks/merger.h"
#include "data/tabular/csv/identifiers.h"

#include <stdio.h>
#include <string.h>

/* Only totals show that an id does not recur.  The first column of an array is never an index. */
static const char *identifier_reason(const tally_table_merger *m,
                                     const tally_merged_column *c)
{
    const tally_schema *schema = m->total.schema;
    const tally_column_evidence *e = &c->evidence;
    const bool rising = !e->is_unordered && !e->has_fractions && e->values > 1;
    const tally_profile p = {.values = e->values,
                             .distinct = e->distinct,
                             .whole = e->has_fractions ? 0 : e->values,
                             .rising = rising,
                             .counts = rising && e->starts_low && !e->skips};

    if (!schema->named && !m->job->plan->lacks_header) return NULL;
    return tally_identifier_reason(schema->named ? c->slot.to->name : NULL,
                                   c->slot.column, schema->count, &p);
}

/* Fewer words among numbers are mistakes, which settle.c refuses. */
static bool has_codes(const tally_merged_column *c, const tally_csv_gaps *g,
                      size_t values)
{
    const size_t one_in = c->evidence.has_fractions ? 10 : 100;

    return ((g->padded || c->evidence.loses_digits) && !c->evidence.has_fractions) ||
           *c->slot.to->why ||
           (c->distinct >= TALLY_CODE_WORDS && g->words * one_in >= values);
}

/* Whether the size of an integer with effects of its own may tell something too. */
static bool may_be_quantity(const tally_merged_column *c, const tally_csv_gaps *g)
{
    return !g->words && !c->evidence.is_large &&
           !tally_name_is_of_codes(c->slot.to->name);
}

/* embed=true asks for the categories of an id that matters only together with another column. */
static bool is_embedded_id(const tally_table_merger *m, const tally_merged_column *c)
{
    return m->total.options->embed == TALLY_EMBED_TRUE && !c->evidence.has_fractions &&
           2 * c->evidence.distinct <= c->evidence.values && c->evidence.values &&
           tally_name_is_of_codes(c->slot.to->name);
}

/* The first rows may all be of one day, which does not show where the year is. */
static void revise_dates(const tally_table_merger *m, const tally_csv_gaps *g,
                         size_t values, tally_column_plan *planned)
{
    const uint64_t undated = g->undated + tally_date_unclear_months(&g->dates);

    if (planned->order != TALLY_SHORT_YEAR_FIRST &&
        tally_date_year_position(&g->dates, m->total.options->date_order) ==
            TALLY_YEAR_IS_FIRST) {
        planned->order = TALLY_SHORT_YEAR_FIRST;
    } else if (4 * undated >= values && undated) {
        planned->kind = TALLY_CATEGORY;
        planned->order = TALLY_NO_DATE;
        planned->date_failures++;
    }
}

static void revise_feature(const tally_table_merger *m, const tally_merged_column *c,
                           tally_column_plan *planned)
{
    tally_column *to = c->slot.to;
    const tally_csv_gaps *g = &m->total.gaps[c->slot.column];
    const size_t values = m->total.rows - g->missing;
    const bool is_number = to->kind == TALLY_NUMBER;
    const size_t words = is_number ? g->words : values - g->numbers;
    /* Declared strings are numbers only if all of them are. */
    const bool is_text =
        (planned->is_final && words) ||
        tally_csv_is_text(values, words, (size_t)c->distinct + c->evidence.distinct);

    if (to->date.order) {
        revise_dates(m, g, values, planned);
    } else if (tally_csv_has_durations(values, g->like[TALLY_LIKE_DURATION],
                                       g->like[TALLY_LIKE_RATIO],
                                       (size_t)c->distinct)) {
        planned->kind = TALLY_NUMBER;
        planned->declared = planned->is_duration = true;
    } else if (m->total.options->dates && planned->date_failures < 2 &&
               (planned->order = (uint8_t)tally_date_detect(
                                     &g->dates, values, m->total.options->date_order)
                                     .order)) {
        planned->kind = TALLY_NUMBER;
    } else if (!is_number) {
        if (!planned->is_final && !is_text && !g->padded && values) {
            planned->kind = TALLY_NUMBER;
            planned->values = 0;
        }
    } else if (!is_text && identifier_reason(m, c)) {
        snprintf(to->why, sizeof to->why, "%s", identifier_reason(m, c));
        to->kind = TALLY_IGNORED;
    } else if (is_text || has_codes(c, g, values) || c->evidence.is_categorical ||
               is_embedded_id(m, c)) {
        planned->has_levels =
            !is_text && !has_codes(c, g, values) && may_be_quantity(c, g);
        if (planned->has_levels) planned->base = 0; /* see tally_column_base */
        planned->kind = planned->has_levels ? TALLY_NUMBER : TALLY_CATEGORY;
        planned->is_final = true;
    }
}

/* Strings with many numbers and a few words, such as "unknown", may be quantities with missing values. */
static void find_stray_word(const tally_table_merger *m, tally_merged_column *c)
{
    const tally_column *to = c->slot.to;
    const tally_csv_gaps *g = &m->total.gaps[c->slot.column];
    const char *word = "";
    size_t words = 0;

    if (to->kind != TALLY_CATEGORY || to->declared || g->padded ||
        2 * g->numbers <= m->total.rows - g->missing ||
        to->words.count <= m->total.options->words_most || tally_hosts_are_private())
        return;
    for (const tally_label *l = to->words.at; l < to->words.at + to->words.count; l++)
        if (l->text && !tally_text_real(l->text, &(double){0}) && words++ == 0)
            word = l->text;
    if (words < TALLY_CODE_WORDS && strlen(word) < sizeof c->stray_word &&
        !strpbrk(word, "+,"))
        memcpy(c->stray_word, word, strlen(word) + 1);
}

/* Codes and addresses may have a number like a year, but seldom in nearly all of a column. */
static bool has_unread_dates(const tally_table_merger *m, const tally_merged_column *c)
{
    const tally_csv_gaps *g = &m->total.gaps[c->slot.column];
    const uint64_t values = m->total.rows - g->missing, *readable = g->dates.readable;
    const bool may_be_codes =
        g->dates.traits & TALLY_DATE_MAY_BE_CODE &&
        2 * tally_max(readable[TALLY_DAY_FIRST], readable[TALLY_SHORT_YEAR_FIRST]) <=
            values;

    return m->total.options->dates && !c->slot.to->declared &&
           !c->slot.to->date.order &&
           10 * readable[TALLY_NO_DATE] > (may_be_codes ? 9 : 5) * values;
}

static bool is_basic_date(double x)
{
    char text[16];

    snprintf(text, sizeof text, "%.8g", x);
    return x >= 1e7 && x < 1e8 && tally_date_traits(&(tally_cell){text, 8}, false);
}

/* 20240331 is a date in the basic format of ISO 8601.  Other numbers seldom have one at both ends. */
static bool has_basic_dates(const tally_table_merger *m, const tally_merged_column *c)
{
    return m->total.options->dates && !c->slot.to->declared &&
           !c->evidence.has_fractions && c->moments.min < c->moments.max &&
           is_basic_date(c->moments.min) && is_basic_date(c->moments.max);
}

static void warn_of_dates(const tally_table_merger *m, const tally_merged_column *c,
                          tally_source *s)
{
    const tally_csv_gaps *g = &m->total.gaps[c->slot.column];
    const char *name = *c->slot.to->name ? c->slot.to->name : "without a name";

    if (has_basic_dates(m, c))
        tally_note_warn(
            s,
            "column %s may have dates like 20240331, which are read as numbers; write them like 2024-03-31, or list the column in --data.numbers",
            name);
    else if (g->dates.months ||
             5 * g->dates.readable[TALLY_DAY_FIRST] <= 4 * (m->total.rows - g->missing))
        tally_note_warn(
            s,
            "the dates of column %s are ambiguous or partly in no known format, so they are read as text; write them like 2024-03-31 or 31 Mar 2024, or list the column in --data.words",
            name);
    else if (tally_date_year_position(&g->dates, 0) == TALLY_YEAR_IS_UNCLEAR)
        tally_note_warn(
            s,
            "the dates of column %s may have the day, the month or the year first, so they are read as text; --data.date_order dmy, mdy or ymd reads them as dates",
            name);
    else
        tally_note_warn(
            s,
            "the dates of column %s may have the day or the month first, so they are read as text; --data.date_order dmy or --data.date_order mdy reads them as dates",
            name);
}

void tally_table_warn_of_text(const tally_table_merger *m, tally_source *s)
{
    const tally_merged_column *dates = NULL, *numbers = NULL;
    char option[TALLY_ADVICE_MAX], list[TALLY_NAME_LIST_TEXT_MAX];
    tally_name_list quantities = {0};

    for (const tally_merged_column *c = m->column; c < m->column + m->columns; c++)
        if (c->has_quantities)
            tally_name_list_add(&quantities,
                                *c->slot.to->name ? c->slot.to->name : "without a name",
                                NULL);
    if (quantities.count)
        tally_note_warn(
            s,
            "column %s has quantities in an unknown notation, which are read as text; write them as plain numbers in one unit, or confirm categories with --data.words",
            tally_name_list_print(&quantities, 4, list));
    for (const tally_merged_column *c = m->column; c < m->column + m->columns - 1;
         c++) {
        if (!dates && (has_unread_dates(m, c) || has_basic_dates(m, c))) dates = c;
        if (!numbers && *c->stray_word) numbers = c;
    }
    if (dates) warn_of_dates(m, dates, s);
    if (numbers)
        tally_note_warn(
            s,
            "column %s has \"%s\" among its numbers, so they are read as text; %s treats it as missing, and --data.words confirms categories",
            *numbers->slot.to->name ? numbers->slot.to->name : "without a name",
            numbers->stray_word,
            tally_advice_option(option, "missing", m->total.options->missing,
                                numbers->stray_word));
}

static bool has_counts(const tally_table_merger *m)
{
    const tally_table_plan *plan = m->job->plan;

    return plan->may_regress && m->column[m->columns - 1].evidence.is_quantity &&
           !m->total.gaps[plan->count].words;
}

/* Once the label is a number, only the sample shows its distinct values, so they are not counted again. */
static void revise_label(tally_table_merger *m, const tally_merged_column *c)
{
    enum { MIN_DISTINCT_COUNTS = 150 };

    tally_table_plan *plan = m->job->plan;
    const tally_column_evidence *e = &c->evidence;
    const bool was_number = c->slot.to->kind == TALLY_NUMBER;
    const bool is_number =
        has_counts(m) && (was_number || e->distinct >= MIN_DISTINCT_COUNTS ||
                          5 * e->distinct > 4 * e->values);

    plan->column[plan->count].kind = is_number ? TALLY_NUMBER : TALLY_CATEGORY;
    if (was_number && !is_number) plan->may_regress = false;
}

void tally_table_warn_of_counts(const tally_table_merger *m, tally_source *s)
{
    const tally_column *label = &m->total.schema->target;

    if (!has_counts(m)) return;
    if (label->kind == TALLY_NUMBER)
        tally_note_warn(
            s,
            "the labels look like counts, so the model predicts a number; --target or --data.regression true confirms that, and --data.regression false makes them classes");
    else
        tally_note_warn(
            s,
            "the labels are read as %zu classes; if they are counts, --target or --data.regression true predicts a number, and --data.regression false keeps the classes",
            label->words.count);
}

bool tally_table_revise_kinds(tally_table_merger *m)
{
    tally_table_plan *plan = m->job->plan;
    const tally_merged_column *label = m->column + m->columns - 1;
    bool is_revised = false;

    if (plan->may_regress) revise_label(m, label);
    if (plan->column[plan->count].kind != label->slot.to->kind) return true;
    for (tally_merged_column *c = m->column; c <= label; c++) {
        tally_column_plan *planned = &plan->column[c->slot.column];
        const tally_column_plan before = *planned;
        const tally_csv_gaps *g = &m->total.gaps[c->slot.column];

        if (c < label && !planned->declared && !planned->is_typed &&
            !planned->has_levels)
            revise_feature(m, c, planned);
        find_stray_word(m, c);
        planned->abbreviations |= g->abbreviations && g->has_na;
        is_revised |= planned->kind != before.kind || planned->order != before.order ||
                      planned->has_levels != before.has_levels ||
                      planned->is_duration != before.is_duration ||
                      planned->abbreviations != before.abbreviations;
    }
    return is_revised;
}
