/* statistics.c — recomputes the statistics of batch normalization for given weights.
 *
 * The running statistics of a worker belong to its own weights and samples, and not to those of a
 * server or to an average.  So the run passes random training batches through the model, and takes the
 * mean of their statistics (Izmailov et al., Averaging Weights Leads to Wider Optima and Better
 * Generalization, 2018, arXiv:1803.05407).  A pass moves a running value b to b', so
 *
 *     the batch's statistic = b + (b' - b) / momentum
 *
 * which leaves a frozen layer as it is.  Rank 0 does this, or the stages of the first replica of a pipeline.
 * Parameter servers divide the batches among them, and serve between two. */

#include "run/training/statistics.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/scalar.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"
#include "data/shards.h"
#include "kernels/random/random.h"
#include "model/buffers.h"
#include "model/net.h"
#include "plan/request/settings.h"
#include "run/internals.h"
#include "run/rows/sharded_table.h"
#include "run/setup/batch_norm.h"
#include "run/setup/stages.h"
#include "run/training/subset.h"
#include "train/trainer.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum {
    MIN_SAMPLES = 256,
    MAX_SAMPLES = 2048,
    TRAINED_PER_SAMPLE = 32 /* so that the forward passes cost about 1 % of an epoch */
};

/* A stage without statistics still computes the inputs of those that have some. */
static bool has_statistics(const tally_run *run)
{
    return run_pipeline_of(run) ? run_has_buffers(run)
                                : tally_buffers_statistics(&run->net) > 0;
}

static bool needs_fitting(const tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;

    if (run->workers < 2 || run->step == 0 || run->like || run->objective ||
        run->trainer->objective || !tally_is_net(&run->net) || !has_statistics(run) ||
        run_has_sharded_table(run) || tally_selection_has(s, "task"))
        return false;
    /* One host's samples are not those of all, so the mean over the ranks is kept. */
    if (tally_selection_has(s, "private_files") &&
        !tally_selection_has(s, "server_ranks"))
        return false;
    if (tally_selection_has(s, "server_ranks") &&
        !tally_selection_has(s, "gathered_pushes"))
        return true;
    return (tally_sampler_is_partitioned(&run->sampler) &&
            !run_shares_batch_statistics(run)) ||
           tally_selection_has(s, "mix") || tally_selection_has(s, "shared_weights");
}

static uint64_t count_samples(const tally_run *run)
{
    const tally_sampler *p = &run->sampler;
    const uint64_t wanted = tally_max(p->train_count / TRAINED_PER_SAMPLE, MIN_SAMPLES);

    return tally_min(tally_min(wanted, MAX_SAMPLES), p->train_count);
}

/* In block order, all stages of a pipeline draw from the share of their replica. */
static sample_subset choose_samples(const tally_run *run)
{
    const tally_comm *replicas = run_replicas_of(run, run->comm);

    if (!tally_sampler_order(&run->sampler))
        return run_subset(run, TALLY_TRAIN, UINT64_MAX);
    return run_subset_part(run, TALLY_TRAIN,
                           count_samples(run) * (uint64_t)replicas->size, replicas);
}

/* 0 if the layer has no running statistics. */
static double momentum_of(const tally_layer *l)
{
    char text[TALLY_OPTION_TEXT_MOST];

    if (l->buffers < 2 ||
        !tally_provides(&l->ops->about, l->options, "batch_statistics"))
        return 0;
    return strtod(tally_options_get(&l->ops->about, l->options, "momentum", text),
                  NULL);
}

/* change: the mean of b' - b.  A layer's first buffer is its mean, and the second its spread.
 * The buffers of other stages are empty. */
static void apply_change(const tally_objective *net, const double *change,
                         tally_real *b)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(net, &count);

    for (const tally_layer *l = layers; l < layers + count; l++) {
        const double momentum = momentum_of(l);

        for (size_t k = 0; momentum > 0 && k < 2; k++) {
            const tally_span s = l->kept->tensors[l->first_buffer + k].span;

            for (size_t i = s.first; i < s.first + s.count; i++) {
                b[i] = (tally_real)((double)b[i] + change[i] / momentum);
                if (k == 1 && b[i] < 0) b[i] = 0; /* by rounding */
            }
        }
    }
}

/* Whether all servers take batches, which needs the same samples on each. */
static bool is_divided(const tally_run *run)
{
    return tally_trainer_has(run->trainer, TALLY_HAS_CONSISTENCY) &&
           !tally_sampler_order(&run->sampler) && !run_internals_of(run)->data_host;
}

/* change <- this rank's part of the mean of b' - b. */
static tally_status measure_change(tally_run *run, const tally_real *w,
                                   const tally_real *b, const trainer_serving *serving,
                                   double *change)
{
    tally_objective *net = &run->net;
    pipeline *stage = run_pipeline_of(run);
    const sample_subset all = choose_samples(run);
    const size_t samples = tally_min(count_samples(run), all.count),
                 size = tally_min(run->options->batch, samples);
    const size_t batches = samples / size, length = net->kept.length;
    const tally_span part = is_divided(run)
                                ? tally_shard(batches, run->crew->rank, run->crew->size)
                                : (tally_span){0, batches};
    TALLY_SCOPED uint64_t *rows = tally_allocate(size, sizeof *rows);
    TALLY_SCOPED tally_real *own = tally_allocate(length, sizeof *own);

    if (!rows || !own)
        return TALLY_FAIL(MEMORY, "no memory for %zu batch statistics", length);
    for (size_t k = part.first; k < part.first + part.count; k++) {
        const tally_samples s = {.split = TALLY_TRAIN,
                                 .rows = rows,
                                 .count = size,
                                 .weight = 1,
                                 .step = run->step};

        for (size_t i = 0; i < size; i++)
            rows[i] = run_subset_row(
                &all, tally_random_permute(run->options->seed, TALLY_FOR_DRAWS, 0,
                                           all.count, k * size + i));
        tally_buffers_save(net, own);
        tally_buffers_restore(net, b);
        const tally_status status =
            stage ? pipeline_forward(stage, NET_UPDATING_LOSS, w, s, &(tally_score){0})
                  : tally_net_batch_loss(net, w, s, true, &(tally_score){0});

        for (size_t i = 0; i < length; i++)
            change[i] += ((double)net->buffers[i] - (double)b[i]) / (double)batches;
        tally_buffers_restore(net, own);
        TALLY_TRY(status);
        serving_for(serving, 0);
    }
    return TALLY_OK;
}

/* b: the running statistics, and then the result. */
static tally_status recompute(tally_run *run, const tally_real *w, tally_real *b,
                              const trainer_serving *serving)
{
    const size_t length = run->net.kept.length;
    TALLY_SCOPED double *change = tally_allocate(length, sizeof *change);
    tally_status status =
        change ? measure_change(run, w, b, serving, change)
               : TALLY_FAIL(MEMORY, "no memory for %zu batch statistics", length);

    if (is_divided(run)) status = serving_agree(serving, run->crew, status);
    if (status || !change) return status;
    if (is_divided(run)) TALLY_TRY(tally_fold_doubles(run->crew, change, length));
    apply_change(&run->net, change, b);
    return TALLY_OK;
}

static tally_status fit_once(tally_run *run, const tally_real *w, tally_real *b,
                             size_t bytes, const trainer_serving *serving)
{
    fitted_statistics *last = &run_internals_of(run)->statistics;
    const uint64_t key =
        XXH3_64bits_withSeed(w, run->net.layout.length * sizeof *w, run->step);
    const uint64_t start = XXH3_64bits(b, bytes);
    int32_t is_stale = !last->buffers || last->key != key ||
                       (last->start != start && memcmp(b, last->buffers, bytes) != 0);
    const pipeline *stage = run_pipeline_of(run);

    if (stage || is_divided(run))
        TALLY_TRY(tally_all_reduce_once(stage ? stage->stage_comm : run->crew,
                                        &is_stale, 1, TALLY_INT32, TALLY_LARGEST));
    if (!is_stale && last->buffers) {
        memcpy(b, last->buffers, bytes);
        return TALLY_OK;
    }
    TALLY_TRY(recompute(run, w, b, serving));
    if (!last->buffers) TALLY_TRY(tally_buffers_allocate(&run->net, &last->buffers));
    memcpy(last->buffers, b, bytes);
    last->key = key;
    last->start = start;
    return TALLY_OK;
}

tally_status run_fit_statistics(tally_run *run, const tally_real *w,
                                const trainer_serving *serving)
{
    if (!needs_fitting(run)) return TALLY_OK;
    tally_comm *replicas = run_replicas_of(run, run->crew);
    tally_real *b = run->learner->buffers.mean;
    const size_t bytes = tally_buffers_statistics(&run->net) * sizeof *b;

    TALLY_TRY(serving_agree(serving, run->crew,
                            replicas->rank == 0 || is_divided(run)
                                ? fit_once(run, w, b, bytes, serving)
                                : TALLY_OK));
    return comm_broadcast(replicas, 0, b, bytes);
}
