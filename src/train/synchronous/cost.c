/* cost.c — time and bytes of a synchronous step. */

#include "train/cost.h"

#include <math.h>

/* The backward pass is two thirds of a gradient.  Only that of the last micro-batch sends, and
 * the last bucket leaves after it. */
tally_status synchronous_cost(const cost_job *job, step_cost *cost)
{
    const uint64_t micro_batches = job->options->accumulate;
    const double backward =
        micro_batches ? job->compute * 2 / 3 / (double)micro_batches : 0;
    exchange_cost all, last;

    TALLY_TRY(cost_of_exchange(job, 1, &all));
    TALLY_TRY(cost_of_exchange(job, job->buckets, &last));
    const double overlap = fmin(backward * (1 - 1 / (double)job->buckets),
                                all.transfer.seconds - last.transfer.seconds);

    cost->work = job->work + all.passes * job->pass;
    cost->exchange = all.transfer;
    cost->hidden = fmax(overlap - cost_host_seconds(job, all.transfer), 0);
    cost->statistics = batch_statistics_cost(job);
    cost->control = step_agreement_cost(&job->network, all.transfer.seconds);
    return TALLY_OK;
}
