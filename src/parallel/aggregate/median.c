/* median.c — the middle value of each coordinate.
 *
 *     a_i = median over r of u_r,i;   even n: the mean of the two in the middle
 *
 * Yin, Chen, Ramchandran, Bartlett, Byzantine-Robust Distributed Learning: Towards
 * Optimal Statistical Rates, 2018, arXiv:1803.01498, definition 1.  No f to set.
 * Each coordinate stays in the honest range; with bounded skewness the error grows with f / n.
 * A minority of infinite values is left out: it would push every coordinate one way.
 * Columns are sorted 64 at a time, n^2 / 2 comparisons each. */

#include "parallel/aggregate/aggregate.h"

static tally_real median_of(const void *options, const tally_real *column, size_t n)
{
    tally_span used = tally_rows_finite(column, n);

    (void)options;
    if (2 * used.count <= n) used = (tally_span){0, n};
    const tally_real low = column[(used.first + (used.count - 1) / 2) * TALLY_BLOCK];
    const tally_real high = column[(used.first + used.count / 2) * TALLY_BLOCK];

    return used.count % 2 ? low : (low + high) / 2;
}

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    tally_rows_reduce_sorted(a, rows, median_of, NULL, result);
    return TALLY_OK;
}

const tally_aggregate_ops tally_aggregate_median = {
    .about = {.name = "median",
              .brief = "coordinate-wise median",
              .paper = "Yin et al. 2018, arXiv:1803.01498",
              .brings = "provides variance_sensitive"},
    .needs = "n >= 1; robust with fewer than n / 2 Byzantine ranks",
    .robust = true,
    .combine = combine,
};
