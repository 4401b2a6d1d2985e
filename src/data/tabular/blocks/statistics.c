/* statistics.c — statistics of a column that are computed per unit and merged.
 *
 *     moments      sums of deviations from the first value, merged by the pairwise update
 *                  M2 = M2a + M2b + d^2 na nb / (na + nb), where d is the difference of the means
 *     quantiles    of a sample of the rows; those of hosts are merged as weighted points
 *     categories   a bottom-k sketch: distinct = (k - 1) / (the k-th smallest hash, in [0, 1])
 *     of hosts     Flajolet et al., HyperLogLog, 2007, of the hashes in such sketches
 *
 * A column whose outliers would flatten all its other values becomes asinh((x - median) / spread), with
 * spread = (q90 - q10) / 2.563.  This is linear near the median and logarithmic far from it, and the spread
 * of a normal distribution is its standard deviation.  A regression keeps the linear scale if that
 * correlates better with the target. */

#include "data/tabular/blocks/statistics.h"

#include "data/blocks/hosts.h"
#include "data/units/moments.h"
#include "kernels/vector/elementary.h"

#include <stdlib.h>
#include <string.h>

enum { QUANTILE_ROWS = 1024, QUANTILE_HOSTS_MAX = 128 };

/* Heavy tails need so many values, and this ratio of the standard deviation to the spread. */
enum { TAIL_ROWS_MIN = 30, TAIL_RATIO = 4 };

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
    return tally_arena_check(memory, "the statistics of %zu columns", width);
}

void tally_row_statistics_add(tally_row_statistics *s, const tally_real *row)
{
    const size_t n = s->width;
    const uint64_t seen = s->rows++;
    const double target =
        s->has_target && seen ? (double)row[n - 1] - s->sums[n - 1].first : 0;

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

tally_moments tally_row_statistics_of(const tally_row_statistics *s, size_t place,
                                      const double *base)
{
    const running_sums *r = &s->sums[place];
    const size_t label = s->width - 1;

    if (r->count < 1) return (tally_moments){0};
    return (tally_moments){.count = r->count,
                           .mean = base[place] + (r->first + r->sum / r->count),
                           .min = base[place] + r->min,
                           .max = base[place] + r->max,
                           .squares = fmax(0, r->squares - r->sum * r->sum / r->count),
                           .target_mean = s->has_target
                                              ? base[label] + s->sums[label].first +
                                                    r->targets / r->count
                                              : 0,
                           .products = r->products - r->sum * r->targets / r->count};
}

/* ---- all units ---- */

void tally_moments_merge(tally_moments *a, const tally_moments *b)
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

static bool has_outliers(const tally_moments *m)
{
    return m->count >= TAIL_ROWS_MIN && fmax(m->max - m->mean, m->mean - m->min) >
                                            TAIL_RATIO * sqrt(m->squares / m->count);
}

/* Only heavy tails need the quantiles, but another host may have the outliers. */
tally_number_summary tally_number_summary_of(const tally_moments *m, const double *x,
                                             const double *target, size_t rows)
{
    tally_number_summary to = {*m, m->mean};
    point p[QUANTILE_ROWS];
    size_t n = 0, values = 0;

    if (!has_outliers(m) && !tally_hosts_are_private()) return to;
    for (size_t i = 0; i < rows; i++)
        if (!isnan(x[i])) values++;
    for (size_t i = 0, seen = 0; i < rows; i++)
        if (!isnan(x[i]) && seen++ * QUANTILE_ROWS >= n * values)
            p[n++] = (point){x[i], target ? target[i] - m->target_mean : 0};
    qsort(p, n, sizeof *p, compare_points);
    if (n) to.median = p[n / 2].x;
    for (size_t i = 0; n && i < TALLY_QUANTILES; i++) {
        const size_t first = i * n / TALLY_QUANTILES,
                     last = ((i + 1) * n - 1) / TALLY_QUANTILES;
        double sum = 0;

        for (size_t k = first; k <= last; k++)
            sum += p[k].target;
        to.quantile[i] =
            (float)(p[(2 * i + 1) * n / TALLY_QUANTILES / 2].x - to.median);
        to.target[i] = (float)(sum / (double)(last + 1 - first));
    }
    return to;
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

/* p <- the quantiles of the hosts as sorted points; returns their number. */
static size_t collect_points(point *p, const tally_moments *m,
                             const tally_number_summary *host, size_t hosts)
{
    size_t n = 0;

    for (size_t k = 0; k < hosts; k += hosts / QUANTILE_HOSTS_MAX + 1) {
        const tally_number_summary *u = &host[k];

        for (size_t i = 0; u->moments.count > 0 && i < TALLY_QUANTILES; i++)
            p[n++] =
                (point){u->median + (double)u->quantile[i],
                        u->moments.target_mean - m->target_mean + (double)u->target[i],
                        u->moments.count};
    }
    qsort(p, n, sizeof *p, compare_points);
    return n;
}

/* The largest power of two that is at most x > 0. */
static double step_below(double x)
{
    return ldexp(1, ilogb(x));
}

/* The targets of single rows would show which quantiles of different columns belong to one row.  So
 * neighboring quantiles share a mean until that has enough rows. */
static void pool_targets(tally_number_summary *s)
{
    const size_t groups =
        (size_t)fmin(s->moments.count / TALLY_FEW_VALUES, TALLY_QUANTILES);

    for (size_t g = 0; g < groups; g++) {
        const size_t first = g * TALLY_QUANTILES / groups,
                     end = (g + 1) * TALLY_QUANTILES / groups;
        double sum = 0;

        for (size_t i = first; i < end; i++)
            sum += (double)s->target[i];
        for (size_t i = first; i < end; i++)
            s->target[i] = (float)tally_round_coarsely(sum / (double)(end - first));
    }
}

/* A date is a number of hours.  Its extremes become days, and the last shows whether it had a time. */
void tally_number_summary_round(tally_number_summary *s, bool is_date)
{
    enum { DAY = 24 };

    tally_moments *m = &s->moments;
    const double deviation = m->count > 0 ? sqrt(m->squares / m->count) : 0;
    const double spread =
        (double)s->quantile[TALLY_QUANTILES - 2] - (double)s->quantile[1];

    if (is_date) {
        const double first = DAY * floor(m->min / DAY),
                     last = DAY * floor(m->max / DAY);

        *s = (tally_number_summary){
            {m->count, first, first, m->max > last ? last + DAY - 1 : last}
        };
    } else if (m->count < TALLY_FEW_VALUES) {
        const double mean = tally_round_coarsely(m->mean),
                     reach = tally_round_coarsely(deviation);

        *s = (tally_number_summary){
            {m->count, mean, mean - reach, mean + reach, m->count * reach * reach},
            mean
        };
    } else if (m->min < m->max && deviation > 0) {
        const double wide = step_below(deviation),
                     step = step_below((spread > 0 ? spread : deviation) / 16);
        const double median = s->median - remainder(s->median, step);

        m->min = wide * floor(m->min / wide);
        m->max = wide * ceil(m->max / wide);
        for (size_t i = 0; i < TALLY_QUANTILES; i++)
            s->quantile[i] =
                (float)(step *
                        round((s->median + (double)s->quantile[i] - median) / step));
        s->median = median;
    }
    pool_targets(s);
}

static void fit_tails(tally_column *c, const tally_moments *m,
                      const tally_number_summary *host, size_t hosts, bool has_target)
{
    point p[QUANTILE_HOSTS_MAX * TALLY_QUANTILES];
    const size_t n = collect_points(p, m, host, hosts);

    if (n == 0) return;
    const double median = quantile(p, n, 0.5);
    const double spread = (quantile(p, n, 0.9) - quantile(p, n, 0.1)) / 2.563;

    if (spread < 0x1p-100 || c->by <= TAIL_RATIO * spread ||
        (has_target && !correlates_better(m, p, n, median, spread)))
        return;
    c->asinh = true;
    c->from = c->empty = median;
    c->by = spread;
}

/* The last bits of a sum depend on the division into units, and a float cannot show them. */
static void round_moments(tally_moments *m)
{
    const double deviation = m->count > 0 ? sqrt(m->squares / m->count) : 0;

    if (sizeof(tally_real) > sizeof(float) || !isnormal(deviation)) return;
    m->mean -= remainder(m->mean, 0x1p-30 * step_below(deviation));
    m->squares -= remainder(m->squares, 0x1p-30 * step_below(m->squares));
}

/* Sets from, by and empty. */
static tally_status fit_column(tally_column *c, const tally_moments *r, int scale)
{
    bool constant = !(r->min < r->max);
    double largest = fmax(fabs(r->min), fabs(r->max));

    c->empty = r->mean;
    c->from = 0;
    c->by = 1;
    if (c->date.order) {
        c->empty = TALLY_DATE_MISSING;
        tally_date_fit(&c->date, r->min, r->max, r->count);
        return TALLY_OK;
    }
    if (scale == TALLY_TABLE_UNIT && largest > 0) c->by = largest;
    if (scale == TALLY_TABLE_STANDARD || scale == TALLY_TABLE_AUTO) {
        c->from = constant ? r->min : c->empty;
        if (!constant) c->by = sqrt(r->squares / r->count);
    }
    /* Below 2^-500 the squared deviations lose precision or underflow. */
    if (isfinite(c->from) && isfinite(c->empty) && isfinite(c->by) && c->by > 0x1p-500)
        return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "column %s is too large or too small to be scaled; use "
                      "--data.scale none, or list it in --data.ignore",
                      c->name);
}

tally_status tally_number_summaries_fit(tally_column *c,
                                        const tally_number_summary *host, size_t hosts,
                                        int scale, bool has_target)
{
    tally_moments m = {0};

    for (size_t k = 0; k < hosts; k++)
        tally_moments_merge(&m, &host[k].moments);
    const bool may_have_tails =
        scale == TALLY_TABLE_AUTO && !c->date.order && has_outliers(&m);

    round_moments(&m);
    TALLY_TRY(fit_column(c, &m, scale));
    if (may_have_tails) fit_tails(c, &m, host, hosts, has_target);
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

static uint8_t rank_of(uint32_t hash)
{
    return (uint8_t)-ilogb((hash + 0.5) / TALLY_CATEGORY_HASHES);
}

tally_distinct_sketch tally_distinct_sketch_of(const tally_category_sketch *s,
                                               double count)
{
    tally_distinct_sketch to = {
        count, s->count < TALLY_SKETCH_SIZE ? 0 : rank_of(s->hash[s->count - 1])};

    for (size_t i = s->count; i-- > 0;)
        to.rank[s->hash[i] % TALLY_DISTINCT_REGISTERS] = rank_of(s->hash[i]);
    return to;
}

void tally_distinct_union_add(tally_distinct_union *u, const tally_distinct_sketch *s)
{
    if (s->count > u->largest.count) u->largest = *s;
    if (s->floor > u->all.floor) u->all.floor = s->floor;
    u->all.count += s->count;
    for (size_t i = 0; i < TALLY_DISTINCT_REGISTERS; i++)
        if (s->rank[i] > u->all.rank[i]) u->all.rank[i] = s->rank[i];
}

/* The number of hashes whose rank is above the floor. */
static double count_above(const tally_distinct_sketch *s, int floor)
{
    const double m = TALLY_DISTINCT_REGISTERS;
    double sum = 0, empty = 0;

    for (size_t i = 0; i < TALLY_DISTINCT_REGISTERS; i++) {
        sum += s->rank[i] > floor ? ldexp(1, floor - s->rank[i]) : 1;
        empty += s->rank[i] <= floor;
    }
    const double estimate = 0.7213 / (1 + 1.079 / m) * m * m / sum;

    return estimate < 2.5 * m && empty > 0 ? m * tally_math_log(m / empty) : estimate;
}

double tally_distinct_union_count(const tally_distinct_union *u)
{
    const int floor = (int)u->all.floor;
    const double part = count_above(&u->largest, floor);

    if (!(part > 0)) return u->all.count;
    return round(fmin(u->all.count,
                      u->largest.count * fmax(1, count_above(&u->all, floor) / part)));
}
