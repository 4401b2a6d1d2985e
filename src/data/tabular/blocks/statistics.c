/* statistics.c — statistics of a column that are computed per unit and merged.
 *
 *     moments      sums of deviations from the first value, merged by the pairwise update
 *                  M2 = M2a + M2b + d^2 na nb / (na + nb), where d is the difference of the means
 *     quantiles    of a reservoir sample, merged as weighted points
 *     categories   a bottom-k sketch: distinct = (k - 1) / (the k-th smallest hash, in [0, 1]) */

#include "data/tabular/blocks/statistics.h"

#include "data/tabular/heavy_tails.h"
#include "kernels/vector/elementary.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { SAMPLE_ROWS = 16 * TALLY_QUANTILES, QUANTILE_UNITS_MAX = 128 };

typedef struct tally_running_sums {
    double count, first, sum, squares, min, max, targets, products;
} running_sums;

typedef struct point {
    double x, target, weight;
} point;

/* A total order, so that sums do not depend on the sorting algorithm. */
static int compare_points(const void *first, const void *second)
{
    const point *a = first, *b = second;

    if (a->x < b->x || a->x > b->x) return a->x < b->x ? -1 : 1;
    if (a->target < b->target || a->target > b->target)
        return a->target < b->target ? -1 : 1;
    return (a->weight > b->weight) - (a->weight < b->weight);
}

/* ---- one unit ---- */

tally_status tally_row_statistics_open(tally_row_statistics *s, size_t width,
                                       bool has_target, tally_arena *memory)
{
    *s = (tally_row_statistics){.width = width, .has_target = has_target};
    s->sums = tally_arena_allocate(memory, width, sizeof *s->sums);
    s->sample = tally_arena_allocate(memory, width, SAMPLE_ROWS * sizeof *s->sample);
    return tally_arena_check(memory, "the statistics of %zu columns", width);
}

void tally_row_statistics_add(tally_row_statistics *s, const tally_real *row)
{
    const size_t n = s->width;
    const uint64_t seen = s->rows++;
    const uint64_t slot =
        seen < SAMPLE_ROWS ? seen : XXH3_64bits(&seen, sizeof seen) % s->rows;
    const double target =
        s->has_target && seen ? (double)row[n - 1] - s->sums[n - 1].first : 0;

    if (slot < SAMPLE_ROWS) memcpy(s->sample + slot * n, row, n * sizeof *row);
    for (size_t i = 0; i < n; i++) {
        running_sums *r = &s->sums[i];
        const double x = (double)row[i];

        if (isnan(x)) continue;
        if (r->count++ < 1) r->first = r->min = r->max = x;
        const double d = x - r->first;

        r->sum += d;
        r->squares += d * d;
        r->min = x < r->min ? x : r->min;
        r->max = x > r->max ? x : r->max;
        r->targets += target;
        r->products += d * target;
    }
}

static void find_quantiles(tally_number_summary *to, const tally_row_statistics *s,
                           size_t place, const double *base)
{
    const size_t label = s->width - 1;
    point p[SAMPLE_ROWS];
    size_t n = 0;

    for (size_t r = 0; r < s->rows && r < SAMPLE_ROWS; r++) {
        const tally_real *row = s->sample + r * s->width;

        if (isnan(row[place])) continue;
        p[n++] = (point){base[place] + (double)row[place],
                         s->has_target ? base[label] + (double)row[label] -
                                             to->moments.target_mean
                                       : 0};
    }
    qsort(p, n, sizeof *p, compare_points);
    to->median = n ? p[n / 2].x : to->moments.mean;
    for (size_t i = 0; n && i < TALLY_QUANTILES; i++) {
        const size_t first = i * n / TALLY_QUANTILES,
                     last = ((i + 1) * n - 1) / TALLY_QUANTILES;
        double sum = 0;

        for (size_t k = first; k <= last; k++)
            sum += p[k].target;
        to->quantile[i] =
            (float)(p[(2 * i + 1) * n / TALLY_QUANTILES / 2].x - to->median);
        to->target[i] = (float)(sum / (double)(last + 1 - first));
    }
}

tally_number_summary tally_row_statistics_of(const tally_row_statistics *s,
                                             size_t place, const double *base)
{
    const running_sums *r = &s->sums[place];
    const size_t label = s->width - 1;
    tally_number_summary to = {0};

    if (r->count < 1) return to;
    to.moments =
        (tally_moments){.count = r->count,
                        .mean = base[place] + (r->first + r->sum / r->count),
                        .min = base[place] + r->min,
                        .max = base[place] + r->max,
                        .squares = fmax(0, r->squares - r->sum * r->sum / r->count),
                        .products = r->products - r->sum * r->targets / r->count};
    if (s->has_target)
        to.moments.target_mean =
            base[label] + s->sums[label].first + r->targets / r->count;
    find_quantiles(&to, s, place, base);
    return to;
}

/* ---- all units ---- */

static void merge_moments(tally_moments *a, const tally_moments *b)
{
    if (b->count < 1) return;
    if (a->count < 1) {
        *a = *b;
        return;
    }
    const double share = b->count / (a->count + b->count);
    const double d = b->mean - a->mean, e = b->target_mean - a->target_mean;

    a->squares += b->squares + d * d * a->count * share;
    a->products += b->products + d * e * a->count * share;
    a->mean += d * share;
    a->target_mean += e * share;
    a->min = fmin(a->min, b->min);
    a->max = fmax(a->max, b->max);
    a->count += b->count;
}

static double total_weight(const point *p, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += p[i].weight;
    return sum;
}

static double quantile(const point *p, size_t n, double q)
{
    double below = q * total_weight(p, n);
    size_t i = 0;

    while (i + 1 < n && below > p[i].weight)
        below -= p[i++].weight;
    return p[i].x;
}

/* The linear correlation depends on the outliers, and is exact.  That of asinh hardly does, and comes
 * from the quantiles. */
static bool correlates_better(const tally_moments *m, const point *p, size_t n,
                              double median, double spread)
{
    const double total = total_weight(p, n);
    double mean = 0, squares = 0, target = 0, products = 0;

    for (size_t i = 0; i < n; i++) {
        const double z = tally_math_asinh((p[i].x - median) / spread),
                     w = p[i].weight / total;

        mean += w * z;
        squares += w * z * z;
        target += w * p[i].target;
        products += w * z * p[i].target;
    }
    return fabs(products - mean * target) / sqrt(squares - mean * mean) >
           fabs(m->products) / sqrt(m->squares * m->count);
}

static void fit_tails(tally_column *c, const tally_moments *m,
                      const tally_number_summary *unit, size_t units, bool has_target)
{
    point p[QUANTILE_UNITS_MAX * TALLY_QUANTILES];
    size_t n = 0;

    for (size_t k = 0; k < units; k += units / QUANTILE_UNITS_MAX + 1) {
        const tally_number_summary *u = &unit[k];

        for (size_t i = 0; u->moments.count > 0 && i < TALLY_QUANTILES; i++)
            p[n++] =
                (point){u->median + (double)u->quantile[i],
                        u->moments.target_mean - m->target_mean + (double)u->target[i],
                        u->moments.count};
    }
    if (n == 0) return;
    qsort(p, n, sizeof *p, compare_points);
    const double median = quantile(p, n, 0.5);
    const double spread =
        tally_heavy_tails_spread(c, quantile(p, n, 0.1), quantile(p, n, 0.9));

    if (spread > 0 && (!has_target || correlates_better(m, p, n, median, spread)))
        tally_heavy_tails_use(c, median, spread);
}

tally_status tally_number_summaries_fit(tally_column *c,
                                        const tally_number_summary *unit, size_t units,
                                        int scale, bool has_target)
{
    tally_moments m = {0};

    for (size_t k = 0; k < units; k++)
        merge_moments(&m, &unit[k].moments);
    TALLY_TRY(tally_column_fit(
        c, &(tally_column_range){0, m.mean, m.min, m.max, m.squares, m.count}, scale));
    if (scale == TALLY_TABLE_AUTO && !c->date.order &&
        tally_heavy_tails_possible(c, fmax(m.max - m.mean, m.mean - m.min),
                                   (size_t)m.count))
        fit_tails(c, &m, unit, units, has_target);
    return TALLY_OK;
}

/* ---- categories ---- */

void tally_category_sketch_add(tally_category_sketch *s, uint32_t hash, uint64_t rows)
{
    size_t i = 0;

    if (s->count == TALLY_SKETCH_SIZE && hash > s->hash[s->count - 1]) return;
    for (size_t step = TALLY_SKETCH_SIZE / 2; step; step /= 2)
        if (i + step <= s->count && s->hash[i + step - 1] < hash) i += step;
    if (i == s->count || s->hash[i] != hash) {
        s->count += s->count < TALLY_SKETCH_SIZE;
        memmove(s->hash + i + 1, s->hash + i, (s->count - 1 - i) * sizeof *s->hash);
        memmove(s->rows + i + 1, s->rows + i, (s->count - 1 - i) * sizeof *s->rows);
        s->hash[i] = hash;
        s->rows[i] = 0;
    }
    s->rows[i] += rows;
}

double tally_category_sketch_distinct(const tally_category_sketch *s)
{
    if (s->count < TALLY_SKETCH_SIZE) return (double)s->count;
    return (TALLY_SKETCH_SIZE - 1.0) * TALLY_CATEGORY_HASHES / s->hash[s->count - 1];
}
