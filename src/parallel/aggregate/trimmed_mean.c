/* trimmed_mean.c — the mean of each coordinate without its extremes.
 *
 *     a_i = mean of u_r,i without the b least and the b greatest
 *
 * Yin, Chen, Ramchandran, Bartlett, Byzantine-Robust Distributed Learning: Towards
 * Optimal Statistical Rates, 2018, arXiv:1803.01498, definition 2; b at least the
 * number of liars.  2 b >= n is refused, never lowered in silence.  Up to b infinite values
 * are left out, and each lowers b by one: it is known to be faulty.  Each coordinate stays in the
 * honest range; with bounded variance the error grows with b / n. */

#include "base/text.h"
#include "parallel/aggregate/aggregate.h"

#include <stddef.h>

typedef struct trimmed_mean {
    uint64_t b;
} trimmed_mean;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, trimmed_mean, b, "1", "[0, 1e6]",
                 "values trimmed at each end; at least the number of Byzantine ranks"),
    TALLY_END,
};

static tally_status check(const tally_aggregate *a)
{
    const trimmed_mean *o = a->options;

    if (2 * o->b < a->n) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "aggregate trimmed_mean: b=%llu of n=%zu input%s leaves none, "
                      "needs n > 2 b",
                      (unsigned long long)o->b, a->n, tally_text_plural(a->n));
}

static tally_real trimmed_mean_of(const void *chosen, const tally_real *column,
                                  size_t n)
{
    const size_t b = (size_t)((const trimmed_mean *)chosen)->b;
    tally_span used = tally_rows_finite(column, n);
    tally_real sum = 0;

    if (n - used.count > b) used = (tally_span){0, n};
    const size_t trimmed = b - (n - used.count);

    for (size_t r = trimmed; r < used.count - trimmed; r++)
        sum += column[(used.first + r) * TALLY_BLOCK];
    return sum / (tally_real)(used.count - 2 * trimmed);
}

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    tally_rows_reduce_sorted(a, rows, trimmed_mean_of, a->options, result);
    return TALLY_OK;
}

const tally_aggregate_ops tally_aggregate_trimmed_mean = {
    .about = {.name = "trimmed_mean",
              .brief = "coordinate-wise trimmed mean",
              .paper = "Yin et al. 2018, arXiv:1803.01498",
              .options = options,
              .options_size = sizeof(trimmed_mean)},
    .needs = "n > 2 b, b >= Byzantine ranks",
    .robust = true,
    .check = check,
    .combine = combine,
};
