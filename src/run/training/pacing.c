/* pacing.c — the time between a run's saves, and between its validations, as pure arithmetic.
 *
 *     cost    = the least of the last three durations
 *     spacing = min(k cost, max(1 hour, 2 previous spacing))    k = 30 for saves, 100 for subsets
 *
 * A stalled file server or a suspended job only lengthens a duration, so the least one is the best
 * estimate.  The first may be such an outlier, so it spaces the saves of short epochs, but by no more
 * than the regular interval.  An outage that spans several saves delays the next by an hour, and
 * saves that stay slow approach 1 / k of the time. */

#include "run/training/pacing.h"

#include <math.h>

static const double subset_seconds = 300, first_max_spacing = 3600;
static const double spacing_per_cost[] = {[PACED_SAVE] = 30, [PACED_SUBSET] = 100};

double pacing_cost(const pacing_history *h)
{
    double cost = h->last[0];

    for (uint64_t i = 1; i < h->count && i < PACING_DURATIONS; i++)
        cost = fmin(cost, h->last[i]);
    return cost;
}

pacing_history pacing_record(pacing_history h, paced_work work, double seconds)
{
    h.last[h.count++ % PACING_DURATIONS] = seconds;
    if (h.count > 1)
        h.spacing = fmin(spacing_per_cost[work] * pacing_cost(&h),
                         fmax(first_max_spacing, 2 * h.spacing));
    else if (work == PACED_SAVE)
        h.spacing = fmin(spacing_per_cost[work] * seconds, PACING_SAVE_SECONDS);
    return h;
}

double pacing_save_interval(double spacing, double step, double requested)
{
    return fmin(requested - step / 2, fmax(PACING_SAVE_SECONDS - step, spacing));
}

double pacing_subset_interval(double spacing, double step)
{
    return fmax(subset_seconds - step / 2, spacing);
}
