/* interval.c — the time between the checkpoints of an elastic run, and between their copies.
 *
 *     failures       M = (seconds so far + 60) / (failures so far + 1)
 *     checkpoints    sqrt(2 C M) - C    C: seconds for which one interrupts training
 *     copies         min(10 L, M)       L: seconds for which one occupies the link
 *
 * Daly, A Higher Order Estimate of the Optimum Checkpoint Interval for Restart Dumps, 2006. */

#include "run/elastic/interval.h"

#include <math.h>

static const double prior_seconds = 60, max_link_share = 0.1;

double interval_between_failures(double elapsed, uint64_t failures)
{
    return (elapsed + prior_seconds) / ((double)failures + 1);
}

/* From C = M / 2 on, Daly's first-order formula no longer holds. */
double interval_between_checkpoints(double cost, double between_failures)
{
    return 2 * cost < between_failures ? sqrt(2 * cost * between_failures) - cost
                                       : between_failures;
}

double interval_between_copies(double on_link, double between_failures)
{
    return fmin(on_link / max_link_share, between_failures);
}
