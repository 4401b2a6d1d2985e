/* mean.c — the mean of all rows: the best there is when nobody lies.
 *
 *     a = (1/n) sum over r of u_r, in the order of the ranks
 *
 * One liar moves it anywhere: breakdown 0.  A value that is not finite passes through,
 * so that the run sees it and stops. */

#include "kernels/vector/ranges.h"
#include "parallel/aggregate/aggregate.h"

typedef struct averaging {
    const tally_rows *rows;
    tally_real *result;
} averaging;

static void average(const void *context, size_t first, size_t end)
{
    const tally_rows *rows = ((const averaging *)context)->rows;
    tally_real *result = ((const averaging *)context)->result;
    const tally_real n = (tally_real)rows->n;
    const tally_real *sum = rows->at[0], *last = rows->at[rows->n - 1];

    for (size_t r = 1; r + 1 < rows->n; r++, sum = result)
        for (size_t i = first; i < end; i++)
            result[i] = sum[i] + rows->at[r][i];
    for (size_t i = first; i < end; i++)
        result[i] = rows->n > 1 ? (sum[i] + last[i]) / n : sum[i];
}

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    (void)a;
    tally_share_range(rows->count, rows->n, average, &(averaging){rows, result});
    return TALLY_OK;
}

const tally_aggregate_ops tally_aggregate_mean = {
    .about = {.name = "mean",
              .brief = "mean over all ranks",
              .paper = "",
              .brings = "provides plain_mean"},
    .needs = "n >= 1",
    .combine = combine,
};
