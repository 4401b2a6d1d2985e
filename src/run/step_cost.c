/* step_cost.c — the cost of a step of a run that is not open. */

#include "run/step_cost.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "run/setup/batch_norm.h"
#include "run/setup/stages.h"
#include "train/other/pipeline/cost.h"

#include <math.h>

void run_describe_statistics(const tally_run *run, cost_job *job)
{
    job->shares_statistics =
        job->sizes.norm_layers > 0 && !run_batch_norm_is_local(run);
}

/* ---- a pipeline ---- */

static int count_replicas(const cost_job *job)
{
    return job->network.ranks / (int)job->options->pipeline;
}

/* Packed examples are taken to have their mean length. */
tally_status run_pipeline_batches(const cost_job *job, pipeline_batches *batches)
{
    const tally_config *o = job->options;
    const size_t count =
        o->accumulate
            ? o->accumulate
            : tally_divide_up(job->samples, o->batch * (size_t)count_replicas(job));
    tally_loader loader;
    const tally_status status = tally_loader_open(&loader, job->net->source, 1);

    *batches = (pipeline_batches){count, (double)o->batch};
    if (!status && loader.position) {
        const size_t tokens =
            tally_request_size(&loader, (tally_samples){.count = count * o->batch})
                .rows;

        batches->count = tally_max(
            count, tally_divide_up(tokens, tally_net_graphs(job->net)->batch_size));
        batches->rows = (double)tokens / (double)batches->count;
    }
    tally_loader_close(&loader);
    return status;
}

/* Replicas of a stage are neighbors, so all of a node may send over its link at once. */
static tally_link_cost link_after(const cost_job *job, int stage)
{
    const tally_network *net = &job->network;
    const int replicas = count_replicas(job), first = stage * replicas,
              last = first + 2 * replicas - 1;
    const int node = tally_ranks_per_node(net), site = tally_ranks_per_site(net);

    if (first / node == last / node) return tally_link_at(net, 0);
    tally_link_cost link =
        tally_link_at(net, first / site == last / site ? node : site);

    link.beta *= fmin(replicas, node);
    return link;
}

tally_status run_pipeline_seconds(const cost_job *job, double update, double *seconds)
{
    const net_graphs *graphs = tally_net_graphs(job->net);
    const net_partition *p = &graphs->partition;
    const pipeline_schedule schedule =
        run_stage_schedule(job->options, job->net->source, job->network.nodes);
    TALLY_SCOPED stage_cost *stages = tally_allocate(p->count, sizeof *stages);
    pipeline_batches batches;
    tally_codec codec = {0};
    double work = 0;

    if (!stages) return TALLY_FAIL(MEMORY, "no memory for the stages");
    TALLY_TRY(run_pipeline_batches(job, &batches));
    for (const net_stage *s = p->stages; s < p->stages + p->count; s++)
        work += (double)batches.count * (s->forward + s->backward);
    const tally_status status =
        tally_codec_open(&codec, job->options->pipeline_compression, 1, 0, 0);

    for (size_t i = 0; i < p->count && !status; i++) {
        const net_stage *s = &p->stages[i];
        const double values = batches.rows * (double)graphs->net.layers[s->end - 1].out;

        stages[i] = (stage_cost){
            .forward = job->compute * s->forward / work + job->work,
            .backward = job->compute * s->backward / work + job->work,
            .update = update * (double)s->weights / (double)p->model.length,
            .bytes = (double)tally_codec_bound(&codec, (size_t)ceil(values)),
            .link = link_after(job, (int)i)};
    }
    tally_codec_close(&codec);
    TALLY_TRY(status);
    for (const net_tie *tie = p->ties; tie < p->ties + p->tie_count; tie++)
        stages[tie->reader].tied_bytes += (double)(tie->count * sizeof(tally_real));
    return pipeline_step_seconds(&schedule, stages, batches.count, seconds);
}
