/* association.c — tests of how the label depends on a column.
 *
 * Each is an analysis of variance.  If K groups of N rows have no effect on a target,
 *
 *     (sum of squares between the groups) / (variance of the target)
 *
 * has the mean d = K - 1 and about the variance 2 d (1 - d / N) + kurtosis (sum of 1 / n - K^2 / N), where n
 * are the rows of a group.  The last term matters for rare classes.
 *
 * Categories are told from a quantity by the lack of fit of the better of two curves: a monotonic one, and
 * one that is constant in each of sqrt K ranges of values. */

#include "data/tabular/features/association.h"

#include "kernels/vector/elementary.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* ---- groups ---- */

tally_status tally_value_groups_open(tally_value_groups *g, size_t rows,
                                     tally_arena *memory)
{
    *g = (tally_value_groups){.rows = rows, .slots = 2};
    while (g->slots < 2 * rows)
        g->slots *= 2;
    g->group = tally_arena_allocate(memory, rows + 1, sizeof *g->group);
    g->pool = tally_arena_allocate(memory, rows + 1, sizeof *g->pool);
    g->slot = tally_arena_allocate(memory, rows + 1, sizeof *g->slot);
    g->table = tally_arena_allocate(memory, g->slots + 1, sizeof *g->table);
    return tally_arena_check(memory, "a sample of %zu rows", rows);
}

static int compare_values(const void *first, const void *second)
{
    const tally_value_group *a = first, *b = second;

    return (a->value > b->value) - (a->value < b->value);
}

static void add_row(tally_value_groups *g, size_t row, double x)
{
    size_t slot = XXH3_64bits(&x, sizeof x) & (g->slots - 1);

    while (g->table[slot] && islessgreater(g->group[g->table[slot] - 1].value, x))
        slot = (slot + 1) & (g->slots - 1);
    if (!g->table[slot]) {
        g->group[g->count++] = (tally_value_group){x, .slot = (uint32_t)slot};
        g->table[slot] = (uint32_t)g->count;
    }
    g->group[g->table[slot] - 1].rows++;
    g->slot[row] = (uint32_t)slot;
    g->values++;
}

void tally_value_groups_find(tally_value_groups *g, const double *x)
{
    while (g->count)
        g->table[g->group[--g->count].slot] = 0;
    g->values = 0;
    for (size_t i = 0; i < g->rows; i++) {
        g->slot[i] = (uint32_t)g->slots;
        if (!isnan(x[i])) add_row(g, i, x[i] + 0.0); /* -0 becomes 0 */
    }
    qsort(g->group, g->count, sizeof *g->group, compare_values);
    for (size_t k = 0; k < g->count; k++)
        g->table[g->group[k].slot] = (uint32_t)k + 1;
}

/* ---- targets ---- */

tally_targets tally_targets_of(const double *y, const tally_value_groups *classes)
{
    tally_targets t = {y, classes != NULL, classes == NULL};

    if (!classes) return t;
    tally_value_group *left =
        memcpy(classes->pool, classes->group, classes->count * sizeof *classes->group);
    const size_t count = classes->count == 2 ? 1 : classes->count;

    while (t.count < count && t.count < TALLY_TESTED_CLASSES) {
        tally_value_group *largest = left;

        for (size_t k = 1; k < classes->count; k++)
            if (left[k].rows > largest->rows) largest = &left[k];
        t.class[t.count++] = largest->value;
        largest->rows = 0;
    }
    return t;
}

static double target_of(const tally_targets *t, size_t k, size_t row)
{
    const double y =
        t->has_classes ? !islessgreater(t->y[row], t->class[k]) : t->y[row];

    return t->fit ? y - t->fit[row * t->count + k] : y;
}

/* Statistics of the deviations of a target from its mean. */
typedef struct deviations {
    double squares, between, kurtosis;
} deviations;

/* Measures the deviations of target k, and sets their sum in each group. */
static deviations sum_target(const tally_value_groups *g, const tally_targets *t,
                             size_t k)
{
    double mean = 0, fourth = 0;
    deviations d = {0};

    for (size_t i = 0; i < g->count; i++)
        g->group[i].sum = 0;
    for (size_t i = 0; i < g->rows; i++)
        if (g->table[g->slot[i]]) mean += target_of(t, k, i);
    mean /= (double)g->values;
    for (size_t i = 0; i < g->rows; i++) {
        if (!g->table[g->slot[i]]) continue;
        const double y = target_of(t, k, i) - mean;

        g->group[g->table[g->slot[i]] - 1].sum += y;
        d.squares += y * y;
        fourth += y * y * y * y;
    }
    for (const tally_value_group *a = g->group; a < g->group + g->count; a++)
        d.between += a->sum * a->sum / a->rows;
    if (d.squares > 0)
        d.kurtosis = (double)g->values * fourth / d.squares / d.squares - 3;
    return d;
}

double tally_association_effect(const tally_value_groups *g, const tally_targets *t)
{
    const double freedom = (double)g->count - 1;
    double z = 0;

    for (size_t k = 0; k < t->count && freedom > 0; k++) {
        const deviations d = sum_target(g, t, k);

        if (d.squares > 0)
            z = fmax(z, ((double)g->values * d.between / d.squares - freedom) /
                            sqrt(2 * freedom));
    }
    return z;
}

/* A mean shrinks as in a model with random effects, so that rare groups explain little. */
void tally_association_fit(const tally_value_groups *g, const tally_targets *t)
{
    for (size_t k = 0; k < t->count && g->count > 1; k++) {
        const deviations d = sum_target(g, t, k);
        const double excess =
            d.between - (double)(g->count - 1) * d.squares / (double)g->values;

        for (size_t i = 0; i < g->rows && excess > 0; i++) {
            if (!g->table[g->slot[i]]) continue;
            const tally_value_group *a = &g->group[g->table[g->slot[i]] - 1];

            t->fit[i * t->count + k] += a->sum / (a->rows + d.squares / excess);
        }
    }
}

/* ---- categories or a quantity ---- */

/* A curve that is constant in each of its steps, and the sum of squares that it explains. */
typedef struct curve {
    double steps, squares;
} curve;

static curve curve_of(const tally_value_group *step, size_t count)
{
    curve c = {(double)count};

    for (size_t i = 0; i < count; i++)
        c.squares += step[i].sum * step[i].sum / step[i].rows;
    return c;
}

/* Isotonic regression, by pooling adjacent violators. */
static curve fit_monotonic(const tally_value_groups *g, double sign)
{
    tally_value_group *step = g->pool;
    size_t n = 0;

    for (size_t i = 0; i < g->count; i++) {
        tally_value_group a = g->group[i];

        while (n &&
               sign * step[n - 1].sum * a.rows >= sign * a.sum * step[n - 1].rows) {
            a.sum += step[--n].sum;
            a.rows += step[n].rows;
        }
        step[n++] = a;
    }
    return curve_of(step, n);
}

/* The probability of one of several classes has a peak, which needs shorter ranges. */
static curve fit_ranges(const tally_value_groups *g, size_t targets)
{
    const double count = (double)g->count;
    const size_t n =
        (size_t)fmin(ceil(sqrt(count)) * (targets > 1 ? 2 : 1), ceil(count / 2));

    memset(g->pool, 0, n * sizeof *g->pool);
    for (size_t i = 0; i < g->count; i++) {
        g->pool[i * n / g->count].sum += g->group[i].sum;
        g->pool[i * n / g->count].rows += g->group[i].rows;
    }
    return curve_of(g->pool, n);
}

bool tally_association_is_categorical(const tally_value_groups *g,
                                      const tally_targets *t, size_t columns)
{
    enum { FEW_VALUES = 32 };

    const double n = (double)g->values, count = (double)g->count;
    const double z = 3 + tally_math_log((double)columns) / 2;
    double imbalance = -count * count / n;
    double excess = 0, variance = 0,
           explained = 0; /* in units of the residual variance */

    if (g->count < 3 || g->count == g->values) return false;
    for (size_t i = 0; i < g->count; i++)
        imbalance += 1 / g->group[i].rows;
    for (size_t k = 0; k < t->count; k++) {
        const deviations d = sum_target(g, t, k);
        curve best = fit_ranges(g, t->count);

        if (!(d.squares > 0)) continue;
        for (int sign = -1; sign <= 1; sign += 2) {
            const curve c = fit_monotonic(g, sign);

            if (c.squares - best.squares > (c.steps - best.steps) * d.squares / n)
                best = c;
        }
        const double freedom = count - best.steps, left = n - best.steps;
        const double residual = fmax(d.squares - best.squares, 1e-9 * d.squares) / left;

        excess += (d.between - best.squares) / residual - freedom;
        explained += fmax(0, best.squares / residual - best.steps + 1);
        variance +=
            2 * freedom * (1 - freedom / left) + fmax(0, d.kurtosis) * imbalance;
    }
    /* The term in z^2 corrects for the skewness.  Rare values are lost in an embedding, so many values
     * must explain as much as the curve, and a few a third of that. */
    return excess > z * sqrt(variance) + 2 * z * z / 3 &&
           excess * (g->count > FEW_VALUES ? 1 : 3) > explained;
}

/* ---- classes or a quantity ---- */

/* If the numbers of K classes are arbitrary, their correlation with the means has the variance 1 / K.  Rare
 * classes have noisy means, and weigh less. */
static bool is_ordinal(const tally_value_groups *classes, const double *x,
                       size_t columns)
{
    enum { ROWS_MAX = 5 };

    tally_value_group *of = memset(classes->pool, 0, classes->count * sizeof *of);
    double origin = (double)NAN, total = 0, weights = 0;
    double sum[2] = {0}, squares[2] = {0}, products = 0;

    for (size_t i = 0; i < classes->rows; i++) {
        const uint32_t k = classes->table[classes->slot[i]];

        if (!k || isnan(x[i])) continue;
        if (isnan(origin)) origin = x[i];
        of[k - 1].sum += x[i] - origin;
        of[k - 1].rows++;
    }
    for (size_t k = 0; k < classes->count; k++) {
        const double w = fmin(of[k].rows, ROWS_MAX);
        const double v[2] = {(double)k, of[k].sum / fmax(of[k].rows, 1)};

        total += w;
        weights += w * w;
        products += w * v[0] * v[1];
        for (size_t i = 0; i < 2; i++) {
            sum[i] += w * v[i];
            squares[i] += w * v[i] * v[i];
        }
    }
    const double covariance = total * products - sum[0] * sum[1];
    const double variances =
        (total * squares[0] - sum[0] * sum[0]) * (total * squares[1] - sum[1] * sum[1]);

    return variances > 0 &&
           covariance * covariance / variances * total * total / weights >
               9 + 2 * tally_math_log((double)columns);
}

static void impute_mean(double *x, size_t n)
{
    double sum = 0, count = 0;

    for (size_t i = 0; i < n; i++) {
        sum += isnan(x[i]) ? 0 : x[i];
        count += !isnan(x[i]);
    }
    for (size_t i = 0; i < n; i++)
        if (isnan(x[i])) x[i] = sum / fmax(count, 1);
}

double tally_association_order(const tally_value_groups *classes, double *x,
                               size_t columns)
{
    const bool follows = is_ordinal(classes, x, columns);
    const tally_targets t = tally_targets_of(x, NULL);
    const double n = (double)classes->values;

    impute_mean(x, classes->rows);
    const bool jumps = tally_association_is_categorical(classes, &t, columns);

    if (!follows && !jumps) return 0;
    const deviations d = sum_target(classes, &t, 0);
    const double within = (d.squares - d.between) / fmax(n - (double)classes->count, 1);
    const double share = fmax(1 - (n - 1) * within / d.squares, 1 / n);

    return jumps ? -share : share;
}
