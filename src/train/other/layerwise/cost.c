/* cost.c — time and bytes of a step of trainer layerwise.
 *
 * A step takes as long as the slowest stage, the busiest link, or the slowest round trip: one
 * across m boundaries is spread over 2 delay m + 1 steps. */

#include "train/common/cost.h"

#include "base/scalar.h"
#include "train/other/layerwise/layerwise.h"

#include <math.h>

/* From the job's time for backpropagation, so that the methods compare at one speed. */
static double flop_seconds(const layerwise_plan *plan, const cost_job *job)
{
    double flops = 0;

    for (const layerwise_layer *l = plan->layers; l < plan->layers + plan->count; l++)
        flops += l->dense->ops->flops(l->dense, plan->batch);
    return job->compute / flops;
}

static double stage_seconds(const layerwise_plan *plan, const cost_job *job, size_t s)
{
    double flops = 0;

    for (size_t i = plan->first[s]; i < plan->first[s + 1]; i++)
        flops += plan->layers[i].forward_flops + plan->layers[i].backward_flops;
    return flops * flop_seconds(plan, job);
}

/* The mean of the two messages between stage s and the one below it. */
static double message_bytes(const layerwise_plan *plan, size_t s)
{
    if (s == 0 || s == plan->stages) return 0;
    const layerwise_link link = layerwise_plan_link(plan, plan->first[s] - 1);

    return 0.5 * (double)(stage_boundary_bytes(&link.activations) +
                          stage_boundary_bytes(&link.gradients));
}

static tally_link_cost link_below(const cost_job *job, size_t s)
{
    const int node = tally_ranks_per_node(&job->network);

    return tally_link_at(&job->network, (int)s % node ? 0 : node);
}

/* Of those that start at stage s.  A layer replies before it updates. */
static double round_trip_bound(const layerwise_plan *plan, const cost_job *job,
                               size_t s)
{
    double seconds = stage_seconds(plan, job, s), bound = seconds;

    for (size_t top = s + 1; top < plan->stages; top++) {
        seconds +=
            2 * tally_message_seconds(link_below(job, top), message_bytes(plan, top)) +
            stage_seconds(plan, job, top) -
            plan->layers[plan->first[top]].backward_flops * flop_seconds(plan, job);
        bound =
            fmax(bound, seconds / (double)(2 * plan->options->delay * (top - s) + 1));
    }
    return bound;
}

tally_status layerwise_cost(const void *chosen, const cost_job *job, step_cost *cost)
{
    layerwise_plan plan = {chosen, tally_min(job->options->batch, job->samples),
                           job->options->pipeline_shares};
    TALLY_SCOPED_ARENA arena = {0};
    double seconds = 0;

    if (!job->net)
        return TALLY_FAIL(UNSUPPORTED,
                          "trainer layerwise needs a whole multilayer perceptron");
    TALLY_TRY(layerwise_plan_open(&plan, &arena, job->net, job->network.ranks));
    *cost = (step_cost){.first_compute = stage_seconds(&plan, job, 0), .workers = 1};
    for (size_t s = 0; s < plan.stages; s++) {
        const double down = message_bytes(&plan, s), up = message_bytes(&plan, s + 1);
        const double sending =
            down * link_below(job, s).beta + up * link_below(job, s + 1).beta;

        seconds = fmax(seconds, fmax(sending, round_trip_bound(&plan, job, s)));
        cost->compute = fmax(cost->compute, stage_seconds(&plan, job, s));
        cost->exchange = tally_transfer_add(
            cost->exchange,
            tally_transfer_of(0, s ? 2.0 / job->network.ranks : 0, down,
                              (int)s % tally_ranks_per_node(&job->network) != 0));
    }
    cost->exchange.seconds = seconds - cost->compute;
    return TALLY_OK;
}
