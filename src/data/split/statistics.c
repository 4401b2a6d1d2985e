/* statistics.c — recognizes the data of an earlier run by the means and deviations in its schema.
 *
 * Over the n earlier rows, z and z^2 - 1 of a standardized column add up to 0.  N rows may have those if
 *
 *     exactly          these sums vanish over some first or last rows, for at least half of the columns
 *     statistically    their means have the variance |1/n - 1/N| of a superset or a subset, rather than the
 *                      1/n + 1/N of an independent sample
 *
 * The two variances approach each other as the sizes diverge.  Much larger data from the same distribution then
 * counts as grown, and much smaller data as independent.  All pixels of an image count as one column.
 *
 * The sums of a periodic column, such as the hour, vanish repeatedly in any data, so the exact test ignores it. */

#include "data/split/statistics.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "data/schema.h"
#include "data/sparse_rows.h"

#include <math.h>
#include <stdlib.h>

enum { MOMENTS = 2, EXACT_ROWS_MIN = 16 };

static const double max_dense_values = 0x1p30, min_growth = 0.5,
                    rounding = 2e-7, /* of a term, whose z is a float */
    size_error = 0.05;               /* of the growth */

typedef struct column {
    size_t width;      /* its features */
    bool has_missing;  /* whose z is 0 */
    double z, squares; /* summed over the features of one row */
    double sum[MOMENTS], sum_of_squares[MOMENTS]; /* of the terms of the rows so far */
    bool vanishes;
    size_t zeros; /* how often the sums have begun to vanish */
    bool is_periodic;
} column;

typedef struct scan {
    const tally_source *source;
    column *columns;
    size_t count;
    column **of; /* each feature; NULL if it is not standardized */
    tally_sparse_batch row;
} scan;

static void close_scan(scan *c)
{
    free(c->columns);
    free(c->of);
    tally_sparse_batch_close(&c->row);
}

/* ---- the standardized columns ---- */

static bool is_centered(const json_t *from)
{
    return fpclassify(json_number_value(from)) != FP_ZERO;
}

static void add_column(scan *c, tally_span features, bool has_missing)
{
    column *added = &c->columns[c->count++];

    *added = (column){.width = features.count, .has_missing = has_missing};
    for (size_t k = 0; k < features.count; k++)
        c->of[features.first + k] = added;
}

static void find_table_columns(scan *c, const json_t *stored, const json_t *used)
{
    const tally_schema *table = tally_csv_schema(c->source);

    for (size_t i = 0, feature = 0; i < table->count; i++) {
        tally_column *x = &table->column[i];
        const json_t *from = json_object_get(json_array_get(stored, i), "from");

        if (is_centered(from) && !x->asinh && !x->date.order &&
            json_equal(from, json_object_get(json_array_get(used, i), "from")))
            add_column(c, (tally_span){feature, 1}, x->has_indicator);
        feature += tally_schema_features(&(tally_schema){.count = 1, .column = x});
    }
}

static bool is_listed(const json_t *list, size_t feature)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_integer_value(json_array_get(list, i)) == (json_int_t)feature)
            return true;
    return false;
}

/* A source that cannot use the earlier schema computes its own, which would always match. */
static void find_columns(scan *c, const json_t *schema)
{
    const tally_source *s = c->source;
    json_auto_t *used = json_loads(s->schema, JSON_ALLOW_NUL, NULL);
    const json_t *from = json_object_get(schema, "from");

    if (tally_provides(&s->ops->about, NULL, "csv_columns"))
        find_table_columns(c, json_object_get(schema, "columns"),
                           json_object_get(used, "columns"));
    if (!json_equal(from, json_object_get(used, "from"))) return;
    if (is_centered(from)) add_column(c, (tally_span){0, s->features}, false);
    for (size_t k = 0; k < json_array_size(from) && k < s->features; k++)
        if (is_centered(json_array_get(from, k)) &&
            !is_listed(json_object_get(schema, "asinh"), k))
            add_column(c, (tally_span){k, 1}, false);
}

/* ---- the sums ---- */

/* A column whose values have all been missing shows nothing. */
static void note_zero(column *x, uint64_t rows)
{
    const double bound = rounding * (double)rows;
    const bool vanishes =
        fabs(x->sum[0]) < bound && fabs(x->sum[1]) < bound && x->sum_of_squares[0] > 0;

    x->zeros += vanishes && !x->vanishes;
    x->vanishes = vanishes;
}

static void end_row(column *x)
{
    const double width = (double)x->width;
    const bool is_missing = x->has_missing && !(x->squares > 0);
    const double term[MOMENTS] = {x->z / width,
                                  is_missing ? 0 : x->squares / width - 1};

    for (size_t m = 0; m < MOMENTS; m++) {
        x->sum[m] += term[m];
        x->sum_of_squares[m] += term[m] * term[m];
    }
    x->z = x->squares = 0;
}

static tally_status add_row(scan *c, uint64_t row)
{
    int32_t label;

    TALLY_TRY(tally_sparse_fetch(c->source, TALLY_TRAIN, &row, 1, &c->row, &label));
    for (size_t k = 0; k < c->row.entries; k++) {
        column *x = c->of[c->row.index[k]];
        const double z = (double)c->row.value[k];

        if (!x) continue;
        x->z += z;
        x->squares += z * z;
    }
    for (size_t i = 0; i < c->count; i++)
        end_row(&c->columns[i]);
    return TALLY_OK;
}

static bool sums_vanish(scan *c, size_t rows)
{
    size_t count = 0, columns = 0;

    for (column *x = c->columns; x < c->columns + c->count; x++) {
        if (x->is_periodic) continue;
        note_zero(x, rows);
        count += x->vanishes;
        columns++;
    }
    return rows >= EXACT_ROWS_MIN && count && 2 * count >= columns;
}

static tally_status add_all_rows(scan *c, bool from_end, bool *matches)
{
    const size_t rows = c->source->train_count;

    *matches = false;
    for (column *x = c->columns; x < c->columns + c->count; x++)
        *x = (column){.width = x->width,
                      .has_missing = x->has_missing,
                      .is_periodic = x->is_periodic};
    for (size_t i = 0; i < rows; i++) {
        TALLY_TRY(add_row(c, from_end ? rows - 1 - i : i));
        *matches |= sums_vanish(c, i + 1);
    }
    return TALLY_OK;
}

/* It leaves the sums of all rows. */
static tally_status match_exactly(scan *c, bool from_end, bool *matches)
{
    bool has_periodic = false;

    TALLY_TRY(add_all_rows(c, from_end, matches));
    for (column *x = c->columns; x < c->columns + c->count; x++)
        if (x->zeros > 1) has_periodic = x->is_periodic = true;
    return has_periodic ? add_all_rows(c, from_end, matches) : TALLY_OK;
}

/* A chi-squared test.  Its bound is wide, since columns are correlated. */
static bool matches_statistically(const scan *c, double growth)
{
    const double rows = (double)c->source->train_count,
                 scale = (fabs(growth - 1) + size_error) / rows;
    double chi_squared = 0;

    for (const column *x = c->columns; x < c->columns + c->count; x++)
        for (size_t m = 0; m < MOMENTS; m++) {
            const double mean = x->sum[m] / rows,
                         variance = x->sum_of_squares[m] / rows - mean * mean;

            chi_squared += mean * mean / (scale * fmax(variance, rounding));
        }
    return chi_squared <= 12 + 2 * (double)(MOMENTS * c->count);
}

tally_status tally_statistics_match(const tally_source *s, const json_t *schema,
                                    double growth, bool *may_have)
{
    *may_have = false;
    if (!schema || !s->schema ||
        (!tally_sparse_source_of(s) &&
         (double)s->train_count * (double)s->features > max_dense_values))
        return TALLY_OK;
    __attribute__((cleanup(close_scan)))
    scan c = {.source = s,
              .columns = tally_allocate(s->features, sizeof *c.columns),
              .of = tally_allocate(s->features, sizeof *c.of)};

    if (!c.columns || !c.of)
        return TALLY_FAIL(MEMORY, "no memory for the statistics of %zu features",
                          s->features);
    find_columns(&c, schema);
    if (!c.count) return TALLY_OK;
    TALLY_TRY(match_exactly(&c, false, may_have));
    if (!*may_have && growth >= min_growth)
        *may_have = matches_statistically(&c, growth);
    return *may_have ? TALLY_OK : match_exactly(&c, true, may_have);
}
