/* settle.c — the decisions about a table that need all its rows: which columns are dropped, the
 * order of categories, and whether missing values are imputed. */

#include "data/tabular/blocks/settle.h"

#include "base/text.h"
#include "data/tabular/blocks/statistics.h"
#include "data/tabular/csv/csv_summary.h"
#include "data/tabular/features/association.h"
#include "data/tabular/label_checks.h"

#include <stdio.h>

enum { FILL_AUTO, FILL_TRUE, FILL_FALSE };

enum { OWN_WORDS = 16 }; /* more, in most rows another one: they name the rows */

enum {
    NOISE_FACTOR = 10
}; /* of min_frequency, in a column that seems unrelated to the label */

enum { FEW_ROWS = 10 }; /* fill=auto drops this many in any case */

void tally_settle_judge(const tally_csv_values *v, size_t column, double distinct,
                        bool is_full)
{
    const tally_csv *o = v->options;
    tally_column *c = &v->schema->column[column];
    const size_t rows = v->rows, missing = v->gaps[column].missing;
    const bool is_category = c->kind == TALLY_CATEGORY && !*c->why;
    const size_t words =
        (size_t)(is_full ? fmax(distinct, (double)c->words.most) : distinct);
    const bool has_many = is_category && words > o->words_most;

    if (has_many)
        c->buckets = is_full ? tally_category_buckets((double)words, o->buckets) : 1;
    if (missing == rows)
        snprintf(c->why, sizeof c->why, "no values");
    else if (has_many && !tally_csv_embeds(o))
        snprintf(c->why, sizeof c->why, "more than %zu distinct value%s",
                 (size_t)o->words_most, tally_text_plural(o->words_most));
    else if (is_category && words > OWN_WORDS && 2 * words > rows)
        snprintf(c->why, sizeof c->why, "most rows have a unique value");
    else if (2 * missing > rows)
        snprintf(c->why, sizeof c->why, "%zu %s no value", missing,
                 missing == 1 ? "row has" : "rows have");
    if (*c->why) c->kind = TALLY_IGNORED;
}

tally_status tally_settle_categories(const tally_csv_values *v, tally_column *c,
                                     const uint64_t *rows, bool is_noise,
                                     int32_t *order)
{
    const size_t n = c->words.count;
    TALLY_SCOPED int32_t *merged = tally_allocate(n + 1, sizeof *merged);

    if (!merged) return TALLY_FAIL(MEMORY, "no memory for %zu categories", n);
    for (size_t i = 0; i < n; i++) {
        c->words.at[i].rows = rows[c->words.at[i].id];
        order[i] = (int32_t)i;
    }
    TALLY_TRY(tally_labels_end(&c->words, order, n));
    if (v->schema->exact) return TALLY_OK;
    if (c->buckets)
        tally_categories_prune(
            c, v->options->min_frequency * (is_noise ? NOISE_FACTOR : 1), merged);
    else
        TALLY_TRY(tally_labels_check(
            c, v->options->alike, c == &v->schema->target ? v->file.dialect.file : NULL,
            merged));
    for (size_t i = 0; i < n; i++)
        order[i] = merged[order[i]];
    if (c->buckets == 1 && c->words.count == 0) {
        c->kind = TALLY_IGNORED;
        snprintf(c->why, sizeof c->why, "%s",
                 is_noise ? "no effect on the label; --data.embed true keeps it"
                          : "all values are rarer than --data.min_frequency");
    }
    return TALLY_OK;
}

bool tally_settle_fills(const tally_csv *o, size_t incomplete, size_t rows)
{
    return o->fill == FILL_TRUE ||
           (o->fill == FILL_AUTO && incomplete > FEW_ROWS && 10 * incomplete > rows);
}

/* ---- checks ---- */

tally_status tally_settle_check_read(const tally_csv_values *v)
{
    if (v->file.unusable) TALLY_TRY(tally_unusable_check(v->file.unusable));
    return v->rows ? TALLY_OK : TALLY_FAIL(FORMAT, "%s holds no rows", v->path);
}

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
    if (tally_schema_features(schema) == 0)
        return TALLY_FAIL(FORMAT, "%s: no column is left as a feature%s%s", file,
                          losses, tally_csv_text_advice(&v->file.dialect, 0));
    if (classifies && classes < 2)
        return TALLY_FAIL(FORMAT,
                          "%s: all rows have the same label, expected two or more%s",
                          file, losses);
    return TALLY_OK;
}

/* ---- a table in memory ---- */

static tally_status renumber(const tally_csv_values *v, tally_column *c, size_t place)
{
    if (c->kind != TALLY_CATEGORY) return TALLY_OK;
    const tally_frame *f = v->frame;
    TALLY_SCOPED uint64_t *rows = tally_allocate(c->words.count + 1, sizeof *rows);
    TALLY_SCOPED int32_t *order = tally_allocate(c->words.count + 1, sizeof *order);

    if (!rows || !order)
        return TALLY_FAIL(MEMORY, "no memory for %zu categories", c->words.count);
    for (size_t i = 0; i < f->count; i++) {
        const tally_real id = f->cell[i * f->width + place];

        if (id >= 0) rows[(size_t)id]++;
    }
    bool is_noise = false;

    if (c->buckets == 1 && v->options->embed == TALLY_EMBED_AUTO && !c->declared)
        TALLY_TRY(tally_grouping_is_noise(
            f, v->schema, (tally_grouping){place, c->words.count, 0, 1}, &is_noise));
    TALLY_TRY(tally_settle_categories(v, c, rows, is_noise, order));
    tally_frame_renumber(v->frame, place, order);
    return TALLY_OK;
}

static double estimate_distinct(const tally_frame *f, const tally_column *c,
                                size_t place)
{
    tally_category_sketch sketch = {0};
    char name[TALLY_WORD_MOST];

    for (size_t i = 0; i < c->words.count; i++) {
        tally_labels_name(&c->words, i, name);
        tally_category_sketch_add(&sketch, tally_category_hash(name, strlen(name)), 1);
    }
    for (size_t i = 0; i < f->count; i++)
        if (f->cell[i * f->width + place] < -1)
            tally_category_sketch_add(
                &sketch, tally_frame_hash_of(f->cell[i * f->width + place]), 1);
    return tally_category_sketch_distinct(&sketch);
}

static tally_status drop_noisy_periods(const tally_frame *f, const tally_schema *schema)
{
    for (size_t k = 0; k < schema->count; k++) {
        tally_date_column *d = &schema->column[k].date;
        tally_date_term term[TALLY_DATE_TERMS_MAX];
        bool is_noise = false;

        if (!d->period) continue;
        const tally_date_term *t = &term[tally_date_terms(d, term) - 1];
        const size_t i = f->place[k];

        TALLY_TRY(tally_grouping_is_noise(
            f, schema, (tally_grouping){i, t->width, t->origin - f->base[i], t->unit},
            &is_noise));
        if (is_noise) d->period = 0;
    }
    return TALLY_OK;
}

tally_status tally_settle_frame(const tally_csv_values *v)
{
    tally_schema *schema = v->schema;
    tally_frame *f = v->frame;

    for (size_t i = 0; i < schema->count; i++) {
        tally_column *c = &schema->column[i];
        const bool is_full =
            c->kind == TALLY_CATEGORY && c->words.count >= c->words.most;

        if (c->kind != TALLY_IGNORED)
            tally_settle_judge(v, i,
                               is_full ? estimate_distinct(f, c, f->place[i])
                                       : (double)c->words.count,
                               is_full);
        TALLY_TRY(renumber(v, c, f->place[i]));
    }
    TALLY_TRY(renumber(v, &schema->target, f->width - 1));
    const size_t incomplete = v->missing ? tally_frame_count_incomplete(f, schema) : 0;

    schema->fills = tally_settle_fills(v->options, incomplete, f->count);
    if (v->missing) tally_frame_drop_missing(f, schema, 0);
    TALLY_TRY(tally_settle_check_trainable(v));
    TALLY_TRY(tally_frame_measure(f, schema, v->options->scale));
    return v->options->embed == TALLY_EMBED_AUTO ? drop_noisy_periods(f, schema)
                                                 : TALLY_OK;
}
