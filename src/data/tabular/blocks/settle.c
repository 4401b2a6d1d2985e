/* settle.c — completes the schema from the merged summaries: which columns are dropped, the order of
 * categories, the indicators of missing values, and the scaling. */

#include "base/text.h"
#include "data/blocks/hosts.h"
#include "data/tabular/blocks/merger.h"
#include "data/tabular/csv/csv_summary.h"
#include "data/tabular/csv/identifiers.h"
#include "data/tabular/label_checks.h"

#include <stdio.h>

enum { OWN_WORDS = 16 }; /* more, in most rows another one: they name the rows */

/* ---- checks ---- */

tally_status tally_settle_check_kept(const tally_csv_values *v)
{
    char rows[256];

    if (v->frame->count) return TALLY_OK;
    tally_csv_describe_rows(rows, sizeof rows, v);
    return TALLY_FAIL(FORMAT, "%s has no row without missing values: %s", v->path,
                      rows);
}

tally_status tally_settle_check_trainable(const tally_csv_values *v)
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
    if (tally_schema_features(schema) == 0 && !v->options->has_nodes)
        return TALLY_FAIL(FORMAT, "%s: no column is left as a feature%s%s", file,
                          losses, tally_csv_text_advice(&v->file.dialect, 0));
    if (classifies && classes < 2)
        return TALLY_FAIL(FORMAT,
                          "%s: all rows have the same label, expected two or more%s",
                          file, losses);
    return TALLY_OK;
}

/* ---- columns ---- */

/* Only a host with a word among the numbers can name it. */
static tally_status check_words(const tally_csv_values *v, const tally_merged_column *c)
{
    const tally_csv_gaps *gaps = &v->gaps[c->slot.column];

    if (!gaps->words) return TALLY_OK;
    return gaps->place.file
               ? tally_csv_refuse_word(v, &c->slot, gaps->place, gaps->word)
               : tally_group_refuse_absent();
}

/* All values share one feature, which leaves only whether a row has one. */
static void drop_vocabulary(tally_merged_column *c)
{
    tally_labels_close(&c->slot.to->words);
    c->slot.to->buckets = 1;
    *c->slot.to->why = '\0';
    while (c->ids)
        c->id[--c->ids] = -1;
}

/* A few quantities, such as 4 GB and 8 GB, are good categories. */
static bool has_quantities(const tally_table_merger *m, const tally_merged_column *c)
{
    const tally_csv_gaps *g = &m->total.gaps[c->slot.column];
    const bool is_label = c->slot.column == m->total.schema->count;
    const size_t values = m->total.rows - g->missing;

    return !(is_label ? c->slot.to->words.reals : c->slot.to->declared) &&
           (c->distinct > OWN_WORDS ||
            (!is_label && 2 * c->distinct > (double)values && g->missing > values)) &&
           3 * g->like[TALLY_LIKE_QUANTITY] > values - g->numbers;
}

/* The reason for dropping a column names its notation, if that is the cause. */
static void explain(const tally_table_merger *m, const tally_merged_column *c)
{
    const tally_csv_gaps *g = &m->total.gaps[c->slot.column];
    tally_column *to = c->slot.to;

    if (c->has_quantities)
        snprintf(to->why, sizeof to->why,
                 "quantities in an unknown notation; write them as plain numbers");
    else if (2 * g->like[TALLY_LIKE_NESTED] > m->total.rows - g->missing)
        snprintf(to->why, sizeof to->why,
                 "lists or objects that cannot be split into columns");
}

/* Drops a column that cannot be a feature, and says why.  One with many categories gets buckets.  So does one
 * whose names private hosts must not exchange, since they may identify rows: those of an optional field,
 * unique ones, and numbers that only the tests have made categories. */
static void judge(const tally_table_merger *m, tally_merged_column *merged)
{
    const tally_csv_values *v = &m->total;
    const tally_csv *o = v->options;
    tally_column *c = merged->slot.to;
    const size_t missing = v->gaps[merged->slot.column].missing,
                 values = v->rows - missing;
    const bool is_category = tally_column_has_categories(c) && !*c->why;
    const size_t words =
        (size_t)fmax(merged->distinct, merged->is_full ? (double)c->words.most : 0);
    const bool has_many = is_category && words > o->words_most;
    const bool are_unique =
        (words > OWN_WORDS || missing > values) && 2 * words > values;
    const bool were_numbers =
        c->has_levels ||
        (m->job->plan->column[merged->slot.column].is_final && !c->declared &&
         2 * v->gaps[merged->slot.column].numbers > values);
    const bool is_withheld = is_category && tally_hosts_are_private() &&
                             (are_unique || were_numbers || missing > values);

    c->has_indicator = missing && o->fill == TALLY_FILL_AUTO && !c->date.order;
    c->is_optional = missing > values || (c->kind == TALLY_NUMBER &&
                                          merged->evidence.distinct > o->words_most &&
                                          tally_name_is_of_codes(c->name));
    const tally_date_profile *dates = &v->gaps[merged->slot.column].dates;
    const bool has_new_dates = c->date.order && dates->traits & TALLY_DATE_FULL_SYNTAX;

    c->is_optional |= has_new_dates || c->date.order == TALLY_SHORT_YEAR_FIRST;
    c->date.is_ambiguous =
        has_new_dates && (dates->months || c->date.order == TALLY_DAY_FIRST ||
                          dates->traits & TALLY_DATE_SHORT_YEAR);
    if (has_many || is_withheld)
        c->buckets = merged->is_full || is_withheld
                         ? tally_category_buckets((double)words, o->buckets)
                         : 1;
    if (c->has_levels) c->buckets = tally_level_buckets(c->buckets);
    if (is_category && are_unique && !c->declared && !c->has_levels)
        snprintf(c->why, sizeof c->why, "most rows have a unique value");
    if (!values)
        snprintf(c->why, sizeof c->why, "no values");
    else if (has_many && !tally_csv_embeds(o) && !c->has_levels)
        snprintf(c->why, sizeof c->why, "more than %zu distinct value%s",
                 (size_t)o->words_most, tally_text_plural(o->words_most));
    else if (o->fill == TALLY_FILL_FALSE && missing > values && !c->declared)
        snprintf(c->why, sizeof c->why, "%zu %s no value", missing,
                 missing == 1 ? "row has" : "rows have");
    else if (*c->why && c->has_indicator && merged->evidence.absence_matters)
        drop_vocabulary(merged);
    if (*c->why) c->kind = TALLY_IGNORED;
}

/* Decides in which columns a row needs a value, for fill=false.  Returns whether the plan has
 * been revised, because the units must drop other rows. */
static bool require_columns(const tally_table_merger *m)
{
    bool is_revised = false;

    for (size_t k = 0; k < m->job->plan->count; k++) {
        bool *planned = &m->job->plan->column[k].is_required;
        const bool is_required = m->total.gaps[k].missing &&
                                 tally_column_is_required(&m->total.schema->column[k]);

        is_revised |= is_required && !*planned;
        *planned |= is_required;
    }
    return is_revised;
}

/* The clients of an export may pass -1 for a missing category as for an unknown one.  The two stay apart only if
 * training has both, and the label tells them apart. */
static void settle_unknown(const tally_table_merger *m,
                           const tally_merged_column *merged)
{
    tally_column *c = merged->slot.to;
    size_t known = m->total.gaps[merged->slot.column].missing;

    for (size_t i = 0; i < c->words.count; i++)
        known += c->words.at[i].rows;
    c->is_optional |= c->buckets == 1 && !c->words.count;
    c->is_unknown_missing =
        c->has_indicator && (c->buckets != 1 || !merged->evidence.absence_matters ||
                             known >= m->total.rows);
}

/* Sorts the categories, merges their spellings or removes the rare ones, and renumbers those of the units. */
static tally_status number_categories(const tally_table_merger *m,
                                      const tally_merged_column *merged)
{
    const tally_csv_values *v = &m->total;
    tally_column *c = merged->slot.to;
    const size_t n = c->words.count;
    TALLY_SCOPED int32_t *sorted = tally_allocate(2 * n + 1, sizeof *sorted);

    if (!sorted)
        return TALLY_FAIL(MEMORY, "no memory for the categories of %s", c->name);
    int32_t *kept = sorted + n;

    for (size_t i = 0; i < n; i++) {
        c->words.at[i].rows = ((const uint64_t *)merged->rows.at)[c->words.at[i].id];
        sorted[i] = (int32_t)i;
    }
    TALLY_TRY(tally_labels_end(&c->words, sorted, n));
    if (c->buckets)
        tally_categories_prune(c, tally_table_min_frequency(m, merged), kept);
    else
        TALLY_TRY(tally_labels_check(
            c, v->schema->exact ? TALLY_SIMILAR_KEEP : v->options->alike,
            c == &v->schema->target ? v->file.dialect.file : NULL, kept));
    for (int32_t *id = merged->id; merged->ids && id < merged->id + merged->ids; id++)
        *id = *id < 0 ? tally_category_bucket(c, (uint32_t) ~*id) : kept[sorted[*id]];
    if (c->has_levels) return TALLY_OK;
    settle_unknown(m, merged);
    if (c->buckets != 1 || c->words.count ||
        (c->has_indicator && merged->evidence.absence_matters))
        return TALLY_OK;
    c->kind = TALLY_IGNORED;
    snprintf(c->why, sizeof c->why, "%s",
             merged->is_noise ? "no effect on the label; --data.embed true keeps it"
                              : "all values are rarer than --data.min_frequency");
    return TALLY_OK;
}

static tally_status scale(tally_table_merger *m, const tally_merged_column *c)
{
    tally_column *to = c->slot.to, *label = &m->total.schema->target;

    to->date.hour = c->evidence.has_times;
    TALLY_TRY(tally_number_summaries_fit(
        to, c->numbers.at, c->numbers.n / sizeof(tally_number_summary),
        to == label ? TALLY_TABLE_STANDARD : m->total.options->scale,
        label->kind == TALLY_NUMBER));
    return to->date.period ? tally_table_test_period(m, c) : TALLY_OK;
}

tally_status tally_table_settle(tally_table_merger *m, bool *is_revised)
{
    const tally_csv_values *v = &m->total;
    tally_merged_column *end = m->column + m->columns;

    for (tally_merged_column *c = m->column; c < end; c++) {
        if (c->slot.to->kind == TALLY_IGNORED) continue;
        TALLY_TRY(check_words(v, c));
        c->has_quantities = has_quantities(m, c);
        if (c + 1 < end) judge(m, c);
    }
    *is_revised = v->drops_rows && require_columns(m);
    if (*is_revised) return TALLY_OK;
    if (tally_hosts_are_private()) TALLY_TRY(tally_table_exchange_values(m));
    for (const tally_merged_column *c = m->column; c < end; c++)
        if (tally_column_has_categories(c->slot.to)) TALLY_TRY(number_categories(m, c));
    for (const tally_merged_column *c = m->column; c < end; c++)
        if (c->slot.to->kind == TALLY_IGNORED) explain(m, c);
    TALLY_TRY(tally_settle_check_trainable(v));
    for (const tally_merged_column *c = m->column; c < end; c++)
        if (c->slot.to->kind == TALLY_NUMBER) TALLY_TRY(scale(m, c));
    return TALLY_OK;
}
