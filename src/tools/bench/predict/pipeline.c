/* pipeline.c — `tally bench predict --pipeline`: a step of a pipeline and its replicas.
 *
 * The stages are those that the run would have.  They divide the step of one rank (plan.c) by
 * their counted costs. */

#include "base/text.h"
#include "model/graphs.h"
#include "plan/plan.h"
#include "run/memory/plan.h"
#include "run/step_cost.h"
#include "run/training/task.h"
#include "tools/bench/predict/predict.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>

static const cli_column columns[] = {
    {"ranks",          "ranks",          6,   0},
    {"replicas",       "replicas",       8,   0},
    {"exchange",       "exchange",       -27, 0},
    {"exchange_ms",    "exchange ms",    12,  1},
    {"step_ms",        "step ms",        12,  1},
    {"idle",           "idle",           5,   2},
    {"samples_per_s",  "samples/s",      10,  2},
    {"tokens_per_s",   "tokens/s",       10,  1},
    {"speedup",        "speedup",        8,   2},
    {"exchange_bytes", "exchange bytes", 14,  0},
    {"batch",          "batch",          6,   0},
    {NULL,             NULL,             0,   0},
};

typedef struct forecast {
    bench_predictor *b;
    tally_config options;  /* of the measured run, with the pipeline */
    tally_objective first; /* the first stage, described */
    const net_graphs *graphs;
    pipeline_batches batches;
    double tokens; /* of a replica's step, or NAN */
    double memory; /* bytes of the largest stage */
} forecast;

static tally_status describe(forecast *f)
{
    const bench_predictor *b = f->b;
    const tally_source *source = &b->plan.run.source;
    tally_config *o = &f->options;
    rank_memory m;

    o->pipeline = b->job->stages;
    o->pipeline_compression = b->job->strategies.request.resolved->pipeline_compression;
    const int hosts =
        b->clusters->node && (uint64_t)b->clusters->node < o->pipeline ? 2 : 1;
    const memory_job job = {*o, source, .replicas = 1, .sharers = 1, .hosts = hosts};

    if (!o->accumulate)
        return TALLY_FAIL(OPTION, "a prediction needs --accumulate 1 or more");
    TALLY_TRY(run_task_describe(o, source, (net_split){.stages = (size_t)o->pipeline},
                                &f->first));
    TALLY_TRY(
        run_pipeline_batches(&(cost_job){.options = o, .net = &f->first}, &f->batches));
    f->tokens = tally_net_graphs(&f->first)->net.packed_length
                    ? f->batches.rows * (double)f->batches.count
                : source->labels > 1 ? b->plan.batch * (double)source->labels
                                     : (double)NAN;
    for (size_t s = 0; s < o->pipeline; s++) {
        TALLY_TRY(memory_plan_stage(&job, s, &m));
        f->memory = fmax(f->memory, rank_memory_total(&m));
    }
    return TALLY_OK;
}

static void write_row(forecast *f, int replicas, const bench_step *step)
{
    const double stages = (double)f->graphs->partition.count,
                 share = step->batch / f->b->plan.batch,
                 alone = f->b->plan.compute * share;
    const double seconds = step->step + step->cost.hidden; /* without overlap */
    cli_table *t = &f->b->table;

    cli_table_number(t, stages * replicas);
    cli_table_number(t, replicas);
    cli_table_text(t, replicas > 1 ? step->name : "none");
    cli_table_number(t, 1e3 * step_cost_communication(&step->cost).seconds);
    cli_table_number(t, 1e3 * seconds);
    cli_table_number(t, 1 - alone / (stages * seconds));
    cli_table_number(t, step->samples * step->step / seconds);
    cli_table_number(t, replicas * share * f->tokens / seconds);
    cli_table_number(t, replicas * alone / seconds / f->b->base_ranks);
    cli_table_number(t, step->cost.exchange.bytes);
    cli_table_number(t, step->batch);
}

/* stage->batch and ->compute <- with the micro-batches that tally train derives on so many ranks. */
static tally_status simulate_stages(forecast *f, int ranks, bench_plan *stage)
{
    const bench_plan *whole = &f->b->plan;
    const double update = whole->compute * whole->work.update /
                          workload_step(&whole->work, (double)f->options.batch,
                                        (double)f->options.accumulate);
    SCOPED_SETTINGS plan = {0};
    plan_facts facts = *whole->facts;
    tally_config o = f->options;

    facts.max_micro_batch = 0; /* it is that of the whole model on this machine */
    facts.ranks = ranks;
    facts.workers = ranks / (int)f->options.pipeline;
    TALLY_TRY(plan_compute(&f->b->job->strategies.request, &facts, NULL, &plan));
    o.batch = plan.resolved->batch;
    o.accumulate = plan.resolved->accumulate;
    stage->batch = (double)(o.batch * o.accumulate);
    const cost_job job = {.options = &o,
                          .network = bench_network_of(f->b->clusters, ranks),
                          .compute =
                              (whole->compute - update) * stage->batch / whole->batch,
                          .net = &f->first};

    return run_pipeline_seconds(&job, update, &stage->compute);
}

/* The replicas of the first stage finish last, and then exchange their gradient. */
static tally_status write_rows(forecast *f, int ranks)
{
    const bench_cluster *c = f->b->clusters;
    const int replicas = ranks / (int)f->options.pipeline;
    bench_plan stage = {.methods = f->b->plan.methods, .job = f->b->plan.job};
    bench_step steps[BENCH_METHODS_MAX] = {0};

    TALLY_TRY(simulate_stages(f, ranks, &stage));
    stage.job.sizes = cost_sizes_of(&f->first, (size_t)f->b->job->given.factors);
    stage.job.net = NULL;
    TALLY_TRY(bench_steps_check(&stage, c, replicas));
    const int count = replicas > 1 ? bench_steps(&stage, c, replicas, steps) : 1;

    if (replicas == 1)
        *steps = (bench_step){.batch = stage.batch,
                              .step = stage.compute,
                              .samples = stage.batch / stage.compute};
    for (int k = 0; k < count; k++)
        if (replicas == 1 || steps[k].is_lockstep) write_row(f, replicas, &steps[k]);
    return TALLY_OK;
}

static void print_head(const forecast *f)
{
    printf(
        "simulated: %zu parameters in %zu stage%s of at most %s; %zu micro-batches of %.0f %s\n",
        f->graphs->partition.model.length, f->graphs->partition.count,
        tally_text_plural(f->graphs->partition.count), CLI_BYTES(f->memory),
        f->batches.count, f->batches.rows,
        f->graphs->net.packed_length ? "tokens" : "samples");
    strategies_print_assumptions(&f->b->strategies);
}

static tally_status report(forecast *f)
{
    bench_predictor *b = f->b;
    const cli_style style = b->job->call.style;

    TALLY_TRY(describe(f));
    f->graphs = tally_net_graphs(&f->first);
    if (style == CLI_TEXT) print_head(f);
    cli_table_open(&b->table, style, columns);
    for (size_t i = 0; i < b->ranks.count; i++)
        TALLY_TRY(write_rows(f, (int)b->ranks.at[i]));
    if (style != CLI_JSON) return TALLY_OK;
    return bench_print_json(
        json_pack("{s:s s:b s:I s:I s:I s:f s:f s:f s:s s:f s:o}", "bench", "predict",
                  "simulated", 1, "weights",
                  (json_int_t)f->graphs->partition.model.length, "stages",
                  (json_int_t)f->graphs->partition.count, "micro_batches",
                  (json_int_t)f->batches.count, "memory_gb", f->memory / 1e9, "batch",
                  b->plan.batch, "compute_ms", 1e3 * b->plan.compute, "compute_is",
                  bench_compute_basis(&b->plan), "product_gflop_per_s",
                  b->plan.core.products / 1e9, "links", bench_describe_links(b)),
        &b->table);
}

tally_status bench_predict_pipeline(bench_predictor *b)
{
    forecast f = {.b = b, .options = *b->plan.run.options};
    const tally_status status = report(&f);

    tally_objective_close(&f.first);
    return status;
}
