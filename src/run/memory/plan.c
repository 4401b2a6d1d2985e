/* plan.c — the memory that each rank of a run will need, counted before it is allocated.
 *
 *     weights       the trainable ones, and a copy of those tied to an earlier stage
 *     gradients     as many, and what a later stage adds to a tied tensor
 *     optimizer     the state that the optimizer, the exchange and the mix declare
 *     activations   the planned graphs of training and evaluation, and messages between stages
 *     frozen        tensors that are not trained, in the type in which they are stored
 *
 * The data set, the program and the buffers of MPI come on top. */

#include "run/memory/plan.h"

#include "base/declaration.h"
#include "model/tuning/tuning.h"
#include "run/config/config.h"
#include "run/setup/stages.h"
#include "run/training/task.h"

#include <math.h>
#include <stdio.h>

static const double value_bytes = sizeof(tally_real);

/* Vectors of the length of the weights.  shared: the part of a shared one that a rank has. */
static double count_vectors(const tally_family *family, const char *spec, double shared)
{
    const tally_about *about = tally_spec_member(family, spec);
    double count = 0;

    for (const tally_slot *s = about ? about->slots : NULL; s && s->name; s++)
        if (s->extent == TALLY_EACH_WEIGHT)
            count += s->sharing == TALLY_SHARED ? shared : 1;
    return count;
}

/* Of the vectors that an exchange declares, only error feedback is common; a compressor
 * without it has buffers of that size.  A mix has one for what it sends. */
static double state_vectors(const memory_job *job)
{
    const tally_config *o = &job->options;
    const double holders = (double)(o->zero ? job->replicas : job->sharers);
    double count = count_vectors(&tally_rule_family, o->rule, 1 / holders) +
                   fmin(count_vectors(&tally_exchange_family, o->exchange, 1), 1);

    if (tally_config_is_default("mix", o->mix)) return count;
    return count + 1 + count_vectors(&tally_mix_family, o->mix, 1) +
           count_vectors(&tally_rule_family, o->outer, 1);
}

static double frozen_tensor_bytes(const tally_net *net, size_t i)
{
    if (!net_is_frozen(net, i)) return 0;
    const tally_frozen *f = &net->tuning->tensors[i].frozen;

    return (double)tally_shape_values(&f->shape) *
           (double)tally_stored_size((tally_stored_type)f->type);
}

static double frozen_bytes(const tally_net *net)
{
    const size_t first = net->layers[net->before].first_tensor;
    double bytes = 0;

    if (net->tuning && net->tuning->in_memory)
        return (double)net->tuning->whole.length * value_bytes;
    for (size_t i = net->before; i < net->count - net->after; i++) {
        const tally_layer *l = &net->layers[i];

        for (size_t k = 0; k < l->tensors; k++)
            bytes += frozen_tensor_bytes(net, l->first_tensor + k);
        if (l->shared && l->shared <= first)
            bytes += frozen_tensor_bytes(net, l->shared - 1);
    }
    return bytes;
}

/* A buffer in each direction for each micro-batch in flight: train/pipeline/link.h. */
static double message_values(const net_graphs *graphs,
                             const pipeline_schedule *schedule, size_t stage)
{
    const tally_net *net = &graphs->net;
    size_t values = 0;

    if (net->before)
        values +=
            pipeline_in_flight(schedule, stage - 1) * net->layers[net->before - 1].out;
    if (net->after)
        values += pipeline_in_flight(schedule, stage) *
                  net->layers[net->count - net->after - 1].out;
    return 2 * (double)values * (double)graphs->batch_size;
}

/* In values: a trainable one comes with a gradient and, usually, two of state. */
static size_t size_of(const net_stage *s)
{
    return 4 * s->weights + s->frozen;
}

static void add_partition(const net_partition *p, size_t stage, rank_memory *m)
{
    for (const net_tie *tie = p->ties; tie < p->ties + p->tie_count; tie++) {
        const double bytes = (double)tie->count * value_bytes;

        if (tie->reader == stage) m->weights += bytes;
        if (tie->reader == stage || tie->owner == stage) m->gradients += bytes;
    }
    for (size_t s = 0; s < p->count; s++)
        if (size_of(&p->stages[s]) > size_of(&p->stages[m->largest_stage]))
            m->largest_stage = s;
}

/* Two copies in bf16, or one in tally_real, serve all micro-batches of a step. */
static bool keeps_packed_weights(const memory_job *job, const net_graphs *graphs)
{
    return graphs->precision.ops->compute == TALLY_COMPUTE_BF16 &&
           (job->options.accumulate != 1 || graphs->partition.count ||
            graphs->is_packed);
}

static tally_status measure(const memory_job *job, const tally_objective *f,
                            const pipeline_schedule *schedule, size_t stage,
                            rank_memory *m)
{
    net_graphs *graphs = tally_net_graphs(f);
    const double vector = (double)f->layout.length * value_bytes;
    size_t training, evaluation;

    TALLY_TRY(net_graphs_measure(graphs, NET_GRADIENT, &training));
    TALLY_TRY(net_graphs_measure(graphs, NET_LOSS, &evaluation));
    *m = (rank_memory){
        .weights = vector / (double)job->sharers,
        .gradients = vector,
        .optimizer = vector * state_vectors(job),
        .activations = (double)training + (double)evaluation +
                       message_values(graphs, schedule, stage) * value_bytes,
        .frozen = frozen_bytes(&graphs->net),
        .parameters = f->layout.length,
        .stages_at_most = graphs->partition.count ? graphs->partition.limit
                                                  : net_partition_limit(&graphs->net)};
    if (keeps_packed_weights(job, graphs)) m->weights += vector;
    if (graphs->partition.count) add_partition(&graphs->partition, stage, m);
    return TALLY_OK;
}

tally_status memory_plan_stage(const memory_job *job, size_t stage, rank_memory *m)
{
    const pipeline_schedule schedule =
        run_stage_schedule(&job->options, job->source, job->hosts);
    tally_objective f = {0};
    tally_status status = run_task_describe(&job->options, job->source,
                                            run_stage_split(&schedule, stage), &f);

    if (!status) status = measure(job, &f, &schedule, stage, m);
    tally_objective_close(&f);
    return status;
}

/* *saves <- whether the activations of training shrink by at least a twentieth. */
static tally_status try_recompute(const memory_job *job, size_t stage, bool *saves)
{
    const pipeline_schedule schedule =
        run_stage_schedule(&job->options, job->source, job->hosts);
    tally_objective f = {0};
    size_t bytes[2] = {0};
    tally_status status = run_task_describe(&job->options, job->source,
                                            run_stage_split(&schedule, stage), &f);

    for (size_t on = 0; on < 2 && !status; on++) {
        tally_net_graphs(&f)->recompute = on;
        status = net_graphs_measure(tally_net_graphs(&f), NET_GRADIENT, &bytes[on]);
    }
    tally_objective_close(&f);
    *saves = bytes[1] < bytes[0] - bytes[0] / 20;
    return status;
}

tally_status memory_plan_judge_recompute(const memory_job *job, char *warning,
                                         size_t most)
{
    bool saves = false;

    warning[0] = '\0';
    if (!job->options.recompute) return TALLY_OK;
    for (size_t s = 0; s < job->options.pipeline && !saves; s++)
        TALLY_TRY(try_recompute(job, s, &saves));
    if (!saves)
        snprintf(warning, most,
                 "--recompute saves less than 5 %% of the activation memory of this "
                 "model; a smaller --batch-size with --accumulate saves more");
    return TALLY_OK;
}
