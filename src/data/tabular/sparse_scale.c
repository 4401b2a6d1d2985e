/* sparse_scale.c — the scaling of sparse features, from their training rows.
 *
 *     standard    (x - mean) / deviation       of each feature by itself, zeros included
 *     unit        x / largest |x|
 *     auto        as for any table: standard, or asinh for extreme outliers
 *
 * A feature that is the same in all rows is divided by 1.  The statistics are the summaries of a
 * second store, without blocks, so each rank reads only the rows that it has prepared. */

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/blocks/hosts.h"
#include "data/tabular/blocks/statistics.h"
#include "data/tabular/sparse_split.h"
#include "data/units/ragged.h"

#include <assert.h>
#include <string.h>

typedef struct feature {
    double min, max;
    tally_mean_variance moments; /* its count is that of the rows that it describes */
    uint64_t index;
} feature;

/* All that the unit scale needs.  The index is as wide as the value, to avoid padding. */
typedef struct magnitude {
    uint32_t index[sizeof(tally_real) / sizeof(uint32_t)];
    tally_real max;
} magnitude;

typedef struct measuring {
    tally_block_store *rows;
    size_t indices;
    bool standardizes;
} measuring;

/* Means first, then the squares of distances from them: their difference would cancel. */
static void add_block(feature *of, const tally_cursor *c, double rows, bool has_means)
{
    const uint32_t *index = c->array[TALLY_RAGGED_IDS].at;
    const tally_real *value = c->array[TALLY_RAGGED_VALUES].at;

    for (size_t k = 0; k < c->array[TALLY_RAGGED_IDS].bytes / sizeof *index; k++) {
        feature *f = &of[index[k]];
        const double x = (double)value[k], distance = x - f->moments.mean;

        if (has_means) {
            f->moments.variance += distance * distance / rows;
            continue;
        }
        f->min = f->moments.count < 1 || x < f->min ? x : f->min;
        f->max = f->moments.count < 1 || x > f->max ? x : f->max;
        f->moments.mean += x / rows;
        f->moments.count++;
    }
}

static void add_zeros(feature *f, double rows)
{
    tally_mean_variance *m = &f->moments;

    if (m->count >= rows) return;
    m->variance += m->mean * m->mean * (rows - m->count) / rows;
    m->count = rows;
    f->min = f->min < 0 ? f->min : 0;
    f->max = f->max > 0 ? f->max : 0;
}

static void add_feature(tally_strbuf *summary, const feature *f, bool standardizes)
{
    const magnitude largest = {.index[0] = (uint32_t)f->index,
                               .max = (tally_real)fmax(-f->min, f->max)};

    if (standardizes)
        tally_strbuf_add(summary, f, sizeof *f);
    else
        tally_strbuf_add(summary, &largest, sizeof largest);
}

static tally_status measure(void *context, size_t unit, void *workspace,
                            tally_unit_writer *to)
{
    const measuring *m = context;
    const tally_store_index *index = tally_store_index_of(m->rows);
    const tally_unit_info *u = &index->unit[index->first_own + unit];
    TALLY_SCOPED feature *of = tally_allocate(m->indices + 1, sizeof *of);
    tally_cursor c = {0};

    (void)workspace;
    assert(u->input == unit);
    if (!of) return TALLY_FAIL(MEMORY, "no memory to scale %zu features", m->indices);
    for (int pass = 0; pass <= m->standardizes; pass++)
        for (size_t i = 0; i < u->blocks; i++) {
            TALLY_TRY(tally_store_seek_block(m->rows, u->first_block + i, &c));
            add_block(of, &c, (double)u->rows, pass == 1);
        }
    for (size_t i = 0; i < u->blocks; i++)
        tally_store_done_with(m->rows, u->first_block + i);
    for (uint32_t i = 0; i < m->indices; i++) {
        if (of[i].moments.count < 1) continue;
        add_zeros(&of[i], (double)u->rows);
        of[i].index = i;
        add_feature(tally_unit_summary(to), &of[i], m->standardizes);
    }
    return TALLY_OK;
}

static void merge_feature(feature *f, const feature *more)
{
    if (more->moments.count < 1) return;
    f->min = f->moments.count < 1 ? more->min : fmin(f->min, more->min);
    f->max = f->moments.count < 1 ? more->max : fmax(f->max, more->max);
    tally_mean_variance_merge(&f->moments, more->moments);
}

static void merge_unit(feature *of, tally_passage summary, bool standardizes)
{
    const feature *f = (const void *)summary.at;
    const magnitude *m = (const void *)summary.at;

    for (size_t i = 0; standardizes && i < summary.n / sizeof *f; i++)
        merge_feature(&of[f[i].index], &f[i]);
    for (size_t i = 0; !standardizes && i < summary.n / sizeof *m; i++)
        of[*m[i].index].max = fmax(of[*m[i].index].max, (double)m[i].max);
}

/* A rare feature has a single value on a host, so all that is sent is rounded.  The extremes only tell
 * whether the feature is constant.  The mean keeps the digits that its deviation calls for. */
static feature round_feature(feature f, uint64_t index)
{
    tally_mean_variance *m = &f.moments;

    if (m->count < TALLY_FEW_VALUES) {
        m->mean = tally_round_coarsely(m->mean);
    } else if (f.min < f.max && m->variance > 0) {
        m->mean -= remainder(m->mean, ldexp(1, ilogb(sqrt(m->variance)) - 4));
    } else {
        *m = (tally_mean_variance){m->count, f.min};
    }
    m->variance = tally_round_coarsely(m->variance);
    return (feature){m->mean - sqrt(m->variance),
                     m->count > 0 ? m->mean + sqrt(m->variance)
                                  : tally_round_coarsely(f.max),
                     *m, index};
}

/* of[0..n) <- the features of all hosts. */
static tally_status merge_hosts(feature *of, size_t n, bool standardizes)
{
    TALLY_SCOPED_STRBUF own = {0};
    TALLY_SCOPED_GATHERED hosts = {0};

    for (size_t i = 0; i < n; i++) {
        const feature f = round_feature(of[i], i);

        if (f.moments.count > 0 || f.max > 0) add_feature(&own, &f, standardizes);
    }
    TALLY_TRY(tally_hosts_gather("sparse scale", TALLY_OK, &own, &hosts));
    memset(of, 0, n * sizeof *of);
    for (size_t h = 0; h < hosts.count; h++)
        merge_unit(of, hosts.of[h], standardizes);
    return TALLY_OK;
}

/* x becomes (x - from) / by. */
static void standardize(feature *f, double rows, double *from, double *by)
{
    merge_feature(f, &(feature){.moments.count = rows - f->moments.count});
    *from = f->min < f->max ? f->moments.mean : f->min;
    *by = f->min < f->max ? sqrt(f->moments.variance) : 1;
}

/* ---- the quantiles of narrow data ---- */

/* Evenly spaced training rows.  Each unit's summary has dense rows of doubles, with the label last.  The
 * first holds its products. */
typedef struct row_sample {
    size_t rows;
    double *columns;  /* `rows` values for each index, and then the labels */
    double *products; /* for each index, the sum of value x label over all rows */
} row_sample;

enum { SAMPLE_ROWS = 1024 };

/* The sampled rows before `row`.  They do not depend on how the data is divided into units. */
static size_t count_sampled(uint64_t row, uint64_t rows)
{
    return tally_divide_up(row * tally_min(SAMPLE_ROWS, rows), rows);
}

static tally_status sample_unit(void *context, size_t unit, void *workspace,
                                tally_unit_writer *to)
{
    const tally_sparse_split *train = *(const tally_sparse_split **)context;
    const tally_store_index *index = tally_store_index_of(train->input.store);
    const tally_unit_info *u = &index->unit[index->first_own + unit];
    const size_t width = train->counts.indices + 1,
                 before = count_sampled(u->first_row, index->rows),
                 wanted = count_sampled(u->first_row + u->rows, index->rows) - before;
    TALLY_SCOPED double *rows = tally_allocate((1 + wanted) * width, sizeof *rows);
    size_t seen = 0, taken = 0;
    tally_cursor c = {0};

    (void)workspace;
    if (!rows) return TALLY_FAIL(MEMORY, "no memory to scale %zu features", width);
    for (size_t b = u->first_block; b < u->first_block + u->blocks; b++) {
        TALLY_TRY(tally_store_seek_block(train->input.store, b, &c));
        const uint32_t *id = c.array[TALLY_RAGGED_IDS].at;
        const tally_real *value = c.array[TALLY_RAGGED_VALUES].at;
        const double *label = c.array[TALLY_RAGGED_LABELS].at;

        for (c.row = 0; c.row < c.array[TALLY_RAGGED_LABELS].bytes / sizeof *label;
             c.row++) {
            const tally_span span = tally_ragged_row(&c);
            const bool takes =
                taken < wanted &&
                count_sampled(u->first_row + ++seen, index->rows) > before + taken;
            double *row = takes ? rows + ++taken * width : NULL;

            for (size_t k = span.first; k < span.first + span.count; k++) {
                rows[id[k]] += (double)value[k] * label[c.row];
                if (row) row[id[k]] = (double)value[k];
            }
            if (row) row[width - 1] = label[c.row];
        }
        tally_store_done_with(train->input.store, b);
    }
    tally_strbuf_add(tally_unit_summary(to), rows, (1 + taken) * width * sizeof *rows);
    return TALLY_OK;
}

static size_t count_rows(const tally_unit_info *u, size_t width)
{
    return u->summary.n / sizeof(double) / tally_max(width, 1);
}

static tally_status merge_samples(row_sample *s, const tally_store_index *index,
                                  tally_arena *memory, size_t width)
{
    const tally_unit_info *end = index->unit + index->units;
    size_t next = 0;

    for (const tally_unit_info *u = index->unit; u < end; u++)
        s->rows += count_rows(u, width) - 1;
    s->columns = tally_arena_allocate(memory, s->rows * width, sizeof *s->columns);
    s->products = tally_arena_allocate(memory, width, sizeof *s->products);
    TALLY_TRY(tally_arena_check(memory, "a sample of %zu features", width));
    for (const tally_unit_info *u = index->unit; u < end; u++) {
        const double *rows = (const void *)u->summary.at;

        for (size_t i = 0; i < width; i++)
            s->products[i] += rows[i];
        for (size_t r = 1; r < count_rows(u, width); r++, next++)
            for (size_t i = 0; i < width; i++)
                s->columns[i * s->rows + next] = rows[r * width + i];
    }
    return TALLY_OK;
}

/* of: by index, with their zeros. */
static tally_status fit_tails(tally_sparse_schema *schema,
                              const tally_sparse_split *train, const feature *of)
{
    const bool has_target = schema->target.kind == TALLY_NUMBER;
    const size_t first = !schema->zero_based, end = train->counts.indices;
    const double rows = (double)train->counts.rows, mean = train->counts.target.mean;
    tally_sparse_scale *s = &schema->scale;
    TALLY_SCOPED_ARENA memory = {0};
    tally_input input = train->input;
    row_sample sample = {0};

    input.store = NULL;
    TALLY_TRY(tally_input_prepare(
        &input, (tally_store_input){"sparse sample 2", sizeof(tally_real),
                                    .build = sample_unit, .context = &train}));
    const tally_status status =
        merge_samples(&sample, tally_store_index_of(input.store), &memory, end + 1);

    tally_block_store_close(input.store);
    for (size_t i = first; !status && i < end; i++) {
        const feature *f = &of[i];
        const tally_moments m = {rows,
                                 f->moments.mean,
                                 f->min,
                                 f->max,
                                 rows * f->moments.variance,
                                 mean,
                                 sample.products[i] - rows * f->moments.mean * mean};
        const tally_number_summary summary = tally_number_summary_of(
            &m, sample.columns + i * sample.rows,
            has_target ? sample.columns + end * sample.rows : NULL, sample.rows);
        tally_column c = {(char[]){""}};

        /* The caller refuses a feature that cannot be scaled. */
        if (tally_number_summaries_fit(&c, &summary, 1, TALLY_TABLE_AUTO, has_target))
            tally_error_clear();
        if (!c.asinh) continue;
        s->from[i - first] = c.from;
        s->by[i - first] = c.by;
        s->asinh[i - first] = true;
    }
    return status;
}

tally_status tally_sparse_scale_learn(tally_sparse_schema *schema,
                                      const tally_sparse_split *train, int scale)
{
    const bool standardizes = scale != TALLY_TABLE_UNIT;
    const size_t n = schema->features;
    const tally_store_index *index = tally_store_index_of(train->input.store);
    measuring m = {train->input.store, train->counts.indices, standardizes};
    TALLY_SCOPED feature *of = tally_allocate(n + 1, sizeof *of);
    tally_sparse_scale *s = &schema->scale;
    tally_input input = train->input;

    if (!of) return TALLY_FAIL(MEMORY, "no memory to scale %zu features", n);
    TALLY_TRY(tally_sparse_scale_open(s, n));
    input.store = NULL;
    TALLY_TRY(tally_input_prepare(
        &input, (tally_store_input){"sparse scale 1", sizeof(tally_real) + standardizes,
                                    .build = measure, .context = &m}));
    for (size_t i = 0; i < index->units; i++)
        merge_unit(of, tally_store_index_of(input.store)->unit[i].summary,
                   standardizes);
    tally_block_store_close(input.store);
    if (tally_hosts_are_private()) TALLY_TRY(merge_hosts(of, n + 1, standardizes));
    for (size_t i = 0; i < n; i++) {
        feature *f = &of[i + !schema->zero_based];

        s->by[i] = f->max > 0 ? f->max : 1;
        if (standardizes) standardize(f, (double)index->rows, &s->from[i], &s->by[i]);
    }
    /* Hosts with their own files do not show each other rows. */
    return scale == TALLY_TABLE_AUTO && !tally_hosts_are_private()
               ? fit_tails(schema, train, of)
               : TALLY_OK;
}
