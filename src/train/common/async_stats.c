/* async_stats.c — counts the updates of asynchronous training.  server/tale.c reports them. */

#include "train/common/async_stats.h"

#include "base/scalar.h"
#include "base/text.h"

#include <math.h>
#include <stdlib.h>

tally_status tally_server_stats_open(tally_result *result, int workers)
{
    server_stats *stats = calloc(1, sizeof *stats);
    tally_tale *tale = stats ? &stats->tale : NULL;

    result->tale = tale;
    if (tale) tale->worker = calloc((size_t)workers, sizeof *tale->worker);
    if (!tale || !tale->worker)
        return TALLY_FAIL(MEMORY, "no memory for the statistics of %d worker%s",
                          workers, tally_text_plural((uint64_t)workers));
    tale->count = (size_t)workers;
    return TALLY_OK;
}

void tally_server_stats_count(tally_tale *t, tally_worker_tale *w, uint64_t tau)
{
    t->pushes++;
    t->staleness[tally_min(tau, TALLY_STALENESS_MOST - 1)]++;
    t->staleness_sum += (double)tau;
    if (tau > t->staleness_most) t->staleness_most = tau;
    w->pushes++;
    w->staleness += (double)tau;
}

double tally_server_stats_share(const tally_tale *t, const tally_worker_tale *w)
{
    double samples = 0;

    for (size_t m = 0; m < t->count; m++)
        samples += t->worker[m].speed;
    return samples > 0 ? w->speed / samples : 0;
}

double tally_server_stats_remote_staleness(const tally_tale *t)
{
    double sum = 0, pushes = 0;

    for (const tally_worker_tale *w = t->worker; w < t->worker + t->count; w++) {
        if (w->rank == 0) continue;
        sum += w->staleness;
        pushes += (double)w->pushes;
    }
    return sum / fmax(pushes, 1);
}
