/* settle.c — the decisions about a table that need all its rows: which columns are dropped, the
 * order of categories, and whether missing values are imputed. */

#include "data/tabular/blocks/settle.h"

#include "base/text.h"
#include "data/tabular/csv/csv_summary.h"
#include "data/tabular/label_checks.h"

#include <stdio.h>

enum { FILL_AUTO, FILL_TRUE, FILL_FALSE };

enum { OWN_WORDS = 16 }; /* more, in most rows another one: they name the rows */

enum { FEW_ROWS = 10 }; /* fill=auto drops this many in any case */

void tally_settle_judge(tally_column *c, size_t rows, size_t missing)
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

tally_status tally_settle_categories(const tally_csv_values *v, tally_column *c,
                                     const uint64_t *rows, int32_t *order)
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
    TALLY_TRY(tally_labels_check(c, v->options->alike,
                                 c == &v->schema->target ? v->file.dialect.file : NULL,
                                 merged));
    for (size_t i = 0; i < n; i++)
        order[i] = merged[order[i]];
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
    TALLY_TRY(tally_settle_categories(v, c, rows, order));
    tally_frame_renumber(v->frame, place, order);
    return TALLY_OK;
}

tally_status tally_settle_frame(const tally_csv_values *v)
{
    tally_schema *schema = v->schema;
    tally_frame *f = v->frame;

    for (size_t i = 0; i < schema->count; i++) {
        tally_column *c = &schema->column[i];

        if (c->kind != TALLY_IGNORED)
            tally_settle_judge(c, f->count, v->gaps[i].missing);
        TALLY_TRY(renumber(v, c, f->place[i]));
    }
    TALLY_TRY(renumber(v, &schema->target, f->width - 1));
    const size_t incomplete = v->missing ? tally_frame_count_incomplete(f, schema) : 0;

    schema->fills = tally_settle_fills(v->options, incomplete, f->count);
    if (v->missing) tally_frame_drop_missing(f, schema, 0);
    TALLY_TRY(tally_settle_check_trainable(v));
    return tally_frame_measure(f, schema, v->options->scale);
}
