/* heavy_tails.c — scales a column whose outliers would flatten all its other values.
 *
 *     x -> asinh((x - median) / spread),    spread = (q90 - q10) / 2.563
 *
 * This is linear near the median and logarithmic far from it, and the spread of a normal
 * distribution is its standard deviation.  It is used if the standard deviation is several
 * times the spread, as with one value of 99999 or with incomes.  A regression keeps the
 * linear scale if that correlates better with the target. */

#include "data/tabular/heavy_tails.h"

#include "kernels/vector/elementary.h"

#include <math.h>
#include <stdlib.h>

enum { SAMPLE = 1024, LEAST_ROWS = 30 }; /* for the quantiles */

enum {
    LEAST_RATIO = 4
}; /* of the standard deviation to the spread, and of the reach to it */

static int compare(const void *first, const void *second)
{
    const tally_real a = *(const tally_real *)first, b = *(const tally_real *)second;

    return (a > b) - (a < b);
}

static bool correlates_better(const tally_column_values *v, double median,
                              double spread)
{
    double n = 0, sum_y = 0, sum[2] = {0}, squares[2] = {0}, products[2] = {0}, fit[2];

    for (size_t r = 0; r < v->count; r++) {
        const double z = ((double)v->x[r * v->stride] - median) / spread;
        const double y = (double)v->target[r * v->stride] - v->target_mean;
        const double scaled[2] = {z, tally_math_asinh(z)};

        if (isnan(z)) continue;
        n++;
        sum_y += y;
        for (size_t k = 0; k < 2; k++) {
            sum[k] += scaled[k];
            squares[k] += scaled[k] * scaled[k];
            products[k] += scaled[k] * y;
        }
    }
    for (size_t k = 0; k < 2; k++)
        fit[k] = fabs(products[k] - sum[k] * sum_y / n) /
                 sqrt(squares[k] - sum[k] * sum[k] / n);
    return fit[1] > fit[0];
}

bool tally_heavy_tails_possible(const tally_column *c, double reach, size_t count)
{
    return reach > LEAST_RATIO * c->by && count >= LEAST_ROWS;
}

double tally_heavy_tails_spread(const tally_column *c, double q10, double q90)
{
    const double spread = (q90 - q10) / 2.563;

    return spread < 0x1p-100 || c->by <= LEAST_RATIO * spread ? 0 : spread;
}

void tally_heavy_tails_use(tally_column *c, double median, double spread)
{
    c->asinh = true;
    c->from = c->empty = median;
    c->by = spread;
}

void tally_heavy_tails_fit(tally_column *c, const tally_column_values *v)
{
    const size_t step = v->count / SAMPLE + 1;
    tally_real sample[SAMPLE];
    size_t n = 0;

    if (!tally_heavy_tails_possible(c, v->reach, v->count)) return;
    for (size_t r = 0; r < v->count; r += step)
        if (!isnan(v->x[r * v->stride])) sample[n++] = v->x[r * v->stride];
    if (n < LEAST_ROWS) return;
    qsort(sample, n, sizeof *sample, compare);
    const double median = (double)sample[n / 2];
    const double spread = tally_heavy_tails_spread(c, (double)sample[n / 10],
                                                   (double)sample[n - 1 - n / 10]);

    if (spread > 0 && (!v->target || correlates_better(v, median, spread)))
        tally_heavy_tails_use(c, v->base + median, spread);
}
