/* stages.c — the part of a run that --pipeline adds. */

#include "run/setup/stages.h"

#include "base/scalar.h"
#include "base/shares/shares.h"
#include "base/status.h"
#include "comm/collective/blocking.h"
#include "data/sequences.h"
#include "run/internals.h"
#include "run/rows/sharded_table.h"
#include "train/common/loop/loop.h"

#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
    AHEAD_BYTES_MAX = 64 << 20, /* of a stage's activations */
    AHEAD_MIN_IF_UNKNOWN = 16   /* micro-batches of a step, where their number varies */
};

/* The inputs of all layers for one row.  0 if the model cannot be built, which is reported
 * when it is opened. */
static size_t count_activations(const tally_config *o, const tally_source *source)
{
    tally_layout weights = {0}, buffers = {0};
    tally_net net = {.layout = &weights, .kept = &buffers};
    tally_error error;
    size_t values = 0;

    tally_error_save(&error);
    if (tally_net_build(&net, o->model, source) == TALLY_OK)
        for (size_t i = 0; i < net.count; i++)
            values += net.layers[i].in;
    tally_error_restore(&error);
    tally_net_close(&net);
    tally_layout_close(&weights);
    tally_layout_close(&buffers);
    return values;
}

/* A layer keeps about as much again as its input for the backward pass. */
static size_t count_ahead(const tally_config *o, const tally_source *source)
{
    const size_t bytes = 2 * count_activations(o, source) * sizeof(tally_real) *
                         tally_loader_capacity(source, (size_t)o->batch) /
                         (size_t)o->pipeline;

    if (bytes == 0) return 0;
    return tally_min(AHEAD_BYTES_MAX / bytes,
                     tally_max(2 * (size_t)o->accumulate, AHEAD_MIN_IF_UNKNOWN));
}

pipeline_schedule run_stage_schedule(const tally_config *o, const tally_source *source,
                                     int hosts)
{
    /* Advice on memory tries other numbers of stages. */
    const bool has_shares = tally_shares_parse(o->pipeline_shares, NULL) == o->pipeline;

    return (pipeline_schedule){
        .stages = (size_t)o->pipeline,
        .micro_batches = (size_t)o->accumulate,
        .may_have_more = !o->accumulate || tally_sequences_of(source) ||
                         tally_source_is_padded(source),
        .shares = has_shares ? o->pipeline_shares : NULL,
        .eager = hosts > 1,
        .ahead = hosts > 1 && o->pipeline > 1 ? count_ahead(o, source) : 0};
}

net_split run_stage_split(const pipeline_schedule *schedule, size_t stage)
{
    return (net_split){.stages = schedule->stages,
                       .stage = stage,
                       .shares = schedule->shares,
                       .in_flight = pipeline_in_flight(schedule, stage)};
}

tally_comm *run_replicas_of(const tally_run *run, tally_comm *all)
{
    return run_pipeline_of(run) ? run_pipeline_of(run)->replica_comm : all;
}

const tally_layout *run_model_layout(const tally_run *run)
{
    if (run_has_sharded_table(run)) return &run->net.layout;
    return run_pipeline_of(run) ? run_pipeline_of(run)->model : &run->f->layout;
}

bool run_has_buffers(const tally_run *run)
{
    const pipeline *p = run_pipeline_of(run);

    return run->f->kept.length || (p && p->graphs->net.all_buffers.count);
}

tally_status run_open_stage(tally_run *run)
{
    const tally_config *o = run->options;

    if (o->pipeline == 1) return TALLY_OK;
    pipeline *p = run_internals_of(run)->pipeline = calloc(1, sizeof *p);

    if (!p) return TALLY_FAIL(MEMORY, "no memory for a pipeline");
    *p = (pipeline){.net = &run->net,
                    .schedule = run_stage_schedule(o, &run->source, run->comm->nodes),
                    .stage = run_stage_of(run),
                    .replica = run_replica_of(run),
                    .replicas = run->workers,
                    .flops = ((const train_speed *)run->trainer_options)->flops};
    run->f = &p->f;
    return pipeline_open(p, o->pipeline_compression, o->seed);
}

tally_status run_connect_stage(tally_run *run)
{
    pipeline *p = run_pipeline_of(run);

    if (!p) return TALLY_OK;
    TALLY_TRY(pipeline_connect(p, run->comm));
    run->learner->pipeline = p;
    run->learner->stage_comm = p->stage_comm;
    return TALLY_OK;
}

void run_close_stage(tally_run *run)
{
    pipeline *p = run_pipeline_of(run);

    if (p) pipeline_close(p);
    free(p);
}

/* ---- totals ---- */

static stage_totals own_totals(const tally_run *run, const pipeline *p)
{
    const tally_objective *f = &p->f;
    const uint64_t hash = XXH3_64bits(run->w, f->layout.length * sizeof *run->w);

    return (stage_totals){
        .compute = run->spent.gradient,
        .idle = run->spent.wait,
        .bytes_sent = (double)p->stage_comm->traffic[TALLY_EXCHANGE].bytes_sent,
        .weights_hash = hash,
        .model_hash = XXH3_64bits_withSeed(f->buffers,
                                           f->kept.length * sizeof *f->buffers, hash)};
}

/* Entry s of p->totals is read as a rank's before it is written as a stage's. */
static void average_replicas(pipeline *p)
{
    for (size_t s = 0; s < p->schedule.stages; s++) {
        const stage_totals *all = p->totals + s * (size_t)p->replicas;
        stage_totals mean = {.weights_hash = all->weights_hash,
                             .model_hash = all->model_hash};

        for (int r = 0; r < p->replicas; r++) {
            mean.compute += all[r].compute / p->replicas;
            mean.idle += all[r].idle / p->replicas;
            mean.bytes_sent += all[r].bytes_sent / p->replicas;
        }
        p->totals[s] = mean;
    }
}

static tally_status log_stage(tally_run *run, const pipeline *p, size_t s)
{

    const struct {
        const char *name;
        double value;
    } figures[] = {
        {"step_seconds",    run->spent.steps       },
        {"compute_seconds", p->totals[s].compute   },
        {"idle_seconds",    p->totals[s].idle      },
        {"bytes_sent",      p->totals[s].bytes_sent},
    };

    char name[64];

    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++) {
        snprintf(name, sizeof name, "pipeline/%s/%zu", figures[i].name, s);
        TALLY_TRY(run->metric(run, name, figures[i].value));
    }
    return TALLY_OK;
}

tally_status run_log_stages(tally_run *run, uint64_t steps)
{
    pipeline *p = run_pipeline_of(run);

    if (!p) return TALLY_OK;
    const stage_totals mine = own_totals(run, p);

    free(p->totals);
    TALLY_TRY(tally_gather_new(run->comm, &mine, sizeof mine, &p->totals));
    average_replicas(p);
    for (size_t s = 0; steps && s < p->schedule.stages; s++)
        TALLY_TRY(log_stage(run, p, s));
    return TALLY_OK;
}
