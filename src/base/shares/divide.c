/* divide.c — divides items of equal cost by speed.
 *
 *     1. T: the longest time in which the workers complete at most the total, by bisection
 *     2. each remaining item goes to the worker that would complete it first */

#include "base/shares/shares.h"

#include <assert.h>
#include <math.h>

enum { BISECTIONS = 128 };

static uint64_t max_of(const tally_items *items, size_t r)
{
    return items->max ? items->max[r] : items->total;
}

/* Returns the sum of the counts. */
static uint64_t complete_within(double time, const tally_items *items,
                                const double *speeds, uint64_t *counts)
{
    uint64_t sum = 0;

    for (size_t r = 0; r < items->workers; r++) {
        counts[r] = (uint64_t)fmin(fmax(time * speeds[r], (double)items->min),
                                   (double)max_of(items, r));
        sum += counts[r];
    }
    return sum;
}

static size_t next_worker(const tally_items *items, const double *speeds,
                          const uint64_t *counts)
{
    double earliest = (double)INFINITY;
    size_t next = 0;

    for (size_t r = 0; r < items->workers; r++) {
        const double time = (double)(counts[r] + 1) / speeds[r];

        if (counts[r] == max_of(items, r) || time >= earliest) continue;
        earliest = time;
        next = r;
    }
    assert(isfinite(earliest));
    return next;
}

void tally_shares_divide(const tally_items *items, const double *speeds,
                         uint64_t *counts)
{
    double low = 0, high = 0;

    for (size_t r = 0; r < items->workers; r++)
        high = fmax(high, (double)items->total / speeds[r]);
    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;

        if (complete_within(middle, items, speeds, counts) <= items->total)
            low = middle;
        else
            high = middle;
    }
    for (uint64_t sum = complete_within(low, items, speeds, counts); sum < items->total;
         sum++)
        counts[next_worker(items, speeds, counts)]++;
}
