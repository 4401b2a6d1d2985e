/* layerwise.c — the memory of the ranks of trainer layerwise, which does not grow with the data. */

#include "train/other/layerwise/layerwise.h"

#include "base/scalar.h"
#include "train/common/memory/trainers.h"

#include <math.h>

static double buffer_bytes(const stage_boundary *b)
{
    return (double)(b->depth * (stage_boundary_bytes(b) + sizeof *b->messages));
}

static double link_bytes(const layerwise_plan *plan, size_t stage)
{
    const size_t end = tally_min(plan->first[stage + 1], plan->count - 1);
    double bytes = 0;

    for (size_t i = stage ? plan->first[stage] - 1 : 0; i < end; i++) {
        const layerwise_link link = layerwise_plan_link(plan, i);

        bytes += buffer_bytes(&link.activations) + buffer_bytes(&link.gradients);
    }
    return bytes;
}

static void count(const layerwise_plan *plan, trainer_memory *m)
{
    const size_t n = plan->batch,
                 workspace = n * (2 * plan->max_in + 3 * plan->max_out + n);

    m->activations = (double)((plan->state_length + workspace) * sizeof(tally_real) +
                              n * n * sizeof(double));
    for (size_t s = 0; s < plan->stages; s++)
        m->buffers = fmax(m->buffers, link_bytes(plan, s));
}

/* What the trainer cannot train is refused when the run opens. */
tally_status layerwise_memory_plan(const trainer_memory_job *job, const void *options,
                                   trainer_memory *m)
{
    TALLY_SCOPED_ARENA arena = {0};
    layerwise_plan plan = {options, tally_min(job->options->batch, job->samples),
                           job->options->pipeline_shares};

    if (layerwise_plan_open(&plan, &arena, job->net, job->ranks))
        tally_error_clear();
    else
        count(&plan, m);
    return TALLY_OK;
}
