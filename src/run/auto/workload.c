/* workload.c — measures what one rank computes in a run.
 *
 *     seconds of a gradient = c (FLOPs + 5 bytes + overhead)
 *
 * The model states the FLOPs and bytes of any batch, so timing one batch size gives c, and with it
 * the time of all others.  That is shorter and less noisy than fitting a line to two timings. */

#include "run/auto/workload.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/scalar.h"
#include "comm/transport/sim/sim.h"
#include "data/holdout.h"
#include "kernels/linalg/newton_schulz.h"
#include "model/buffers.h"
#include "model/sparse/working_set.h"
#include "parallel/exchange/exchange.h"
#include "plan/recipe/recipe.h"
#include "run/auto/timing.h"
#include "run/internals.h"
#include "run/rows/exchange.h"
#include "run/rows/sharded_table.h"
#include "run/setup/sparse.h"
#include "run/setup/stages.h"
#include "run/setup/transfer.h"
#include "run/step_cost.h"
#include "run/training/score.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_ROWS = 256, MIN_REPEATS = 2, MAX_REPEATS = WORKLOAD_MAX_TIMED + 1 };

static const double flops_per_byte = 5, overhead_flops = 5e5;

/* A gradient of so much work reaches the speed of a larger one, and so much time is enough. */
static const double ample_flops = 2e11, ample_seconds = 3;

static size_t powersgd_rank(void)
{
    const char *rank =
        tally_options_find(&tally_exchange_powersgd.about, "rank")->initial;

    return strtoul(rank, NULL, 10);
}

cost_sizes workload_sizes_of(const tally_objective *f)
{
    return cost_sizes_of(f, powersgd_rank());
}

/* ---- the work, in FLOPs ---- */

static tally_samples draw(const tally_run *run, size_t count, uint64_t rows[MAX_ROWS])
{
    if (!run->f->source) return (tally_samples){.count = 1, .weight = 1};
    if (run_internals_of(run)->is_described)
        return (tally_samples){.count = count}; /* average ones */
    const sample_subset subset =
        run_subset(run, TALLY_TRAIN, tally_min(count, MAX_ROWS));

    for (uint64_t i = 0; i < subset.count; i++)
        rows[i] = run_subset_row(&subset, i);
    return (tally_samples){TALLY_TRAIN, rows, subset.count, 1 / (double)subset.count};
}

/* Frozen weights are read in both passes, but are not part of the objective's cost. */
static double work_of(const tally_run *run, tally_samples s)
{
    const tally_objective *f = run->f;
    const run_internals *in = run_internals_of(run);

    if (!f->ops->cost) return (double)s.count;
    const tally_cost cost = f->ops->cost(f, s);
    const double frozen =
        in->features || in->pipeline || run_has_sharded_table(run)
            ? 0
            : fmax(in->facts.model.weights - (double)f->layout.length, 0);

    if (sim_counts_flops(run->comm)) return cost.flops;
    return cost.flops + overhead_flops +
           flops_per_byte * (cost.bytes + 2 * frozen * sizeof(tally_real));
}

/* Counts the weights and FLOPs of the hidden matrices, at Muon's default of five iterations. */
static void count_matrices(const tally_layout *layout, workload *w)
{
    bool is_output = true;

    for (size_t i = layout->count; i-- > 0;) {
        const tally_tensor *t = &layout->tensors[i];

        if (t->kind != TALLY_WEIGHT || t->dimensions < 2 || !t->span.count) continue;
        const double count = (double)t->span.count;
        const double flops = tally_newton_schulz_flops(
            (newton_schulz){t->shape[0], t->span.count / t->shape[0], 5});

        if (!is_output && !strstr(t->name, "embed")) {
            w->matrix_flops += flops;
            w->matrix_weights += count;
            w->first_matrix_weights = count;
            w->max_matrix_flops = fmax(w->max_matrix_flops, flops);
            w->max_matrix_weights = fmax(w->max_matrix_weights, count);
        }
        is_output = false;
    }
}

void workload_count_evaluations(workload *w, const tally_run *run,
                                const tally_config *o)
{
    w->epoch_rows = (double)run->sampler.validate_count;
    if (!run->sampler.validate_count && o->out && run->source.ops &&
        tally_source_has_classes(&run->source))
        w->epoch_rows = fmin(w->test_rows, w->rows / 3);
}

workload workload_of_model(const tally_run *run)
{
    workload w = {.sizes = run_cost_sizes(run, powersgd_rank()),
                  .updates_rows =
                      run->learner->updates_rows ||
                      tally_provides(&run->trainer->about, NULL, "sharded_table"),
                  .rows = (double)run->sampler.train_count,
                  .test_rows = (double)run->sampler.test_count};

    count_matrices(&run->f->layout, &w);
    return w;
}

/* The forward pass is a third of a gradient, or half of it if most weights are frozen. */
static workload count_work(const tally_run *run)
{
    uint64_t rows[MAX_ROWS];
    const tally_objective *f = run->f;
    const tally_samples some = draw(run, MAX_ROWS, rows);
    workload w = workload_of_model(run);

    w.per_batch = work_of(run, (tally_samples){0});
    w.per_sample = (work_of(run, some) - w.per_batch) / (double)some.count;
    if (f->ops->cost)
        w.bytes_per_sample = f->ops->cost(f, some).bytes / (double)some.count;
    if (!sim_counts_flops(run->comm))
        w.per_evaluated =
            w.per_sample /
            (tally_config_is_default("adapter", run->options->adapter) ? 3 : 2);
    workload_count_evaluations(&w, run, run->options);
    return w;
}

/* ---- its seconds ---- */

static double trainer_key(const tally_run *run, const char *key)
{
    char text[TALLY_OPTION_TEXT_MOST];

    tally_options_get(&run->trainer->about, run->trainer_options, key, text);
    return strtod(text, NULL);
}

double workload_flops(const tally_run *run)
{
    return trainer_key(run, "flops") * sim_speed_of(run->comm);
}

/* A program with an objective or a trainer of its own declares its time with tally_spend. */
rank_rates workload_rates(const tally_run *run)
{
    const sim *o = run->comm->options;

    if (!sim_counts_flops(run->comm)) return (rank_rates){0};
    if (!tally_provides(&run->comm->ops->about, NULL, "simulated_ranks") ||
        sim_omits_charges(run->comm) || run->objective || !(workload_flops(run) > 0))
        return (rank_rates){(double)INFINITY, (double)INFINITY};
    const rank_rates typical =
        rates_of_threads(tally_max(run->options->threads, 1), sim_memory_bandwidth(o));

    return (rank_rates){workload_flops(run), sim_speed_of(run->comm) * typical.memory};
}

double workload_sleep(const tally_run *run)
{
    return trainer_key(run, "nap") / sim_speed_of(run->comm);
}

workload workload_of_steps(const tally_run *run, double gradient)
{
    const tally_config *o = run->options;
    const double batch = (double)o->batch, sleep = fmin(workload_sleep(run), gradient);
    workload w = count_work(run);
    const double work = workload_step(&w, batch,
                                      o->accumulate ? (double)o->accumulate
                                                    : w.rows / run->workers / batch);

    workload_scale(&w, work > 0 ? (gradient - sleep) / work : 0);
    w.update = sleep;
    return w;
}

static tally_status take_gradient(const tally_run *run, tally_samples s,
                                  tally_working_set *set, tally_real *g)
{
    tally_objective *f = run->f;
    tally_score score = {0};

    if (!run->learner->updates_rows)
        return f->ops->gradient(f, run->w, s, g, (tally_listener){0}, &score);
    TALLY_TRY(tally_working_set_load(set, f, s));
    tally_rows_gather(run->w, set->rows.width, set->rows.row, set->rows.count,
                      set->weights);
    return tally_working_set_gradient(set, f, run->w + f->layout.tensors->span.count, g,
                                      &score);
}

double workload_take_times(workload *w, double *seconds, size_t count)
{
    qsort(seconds, count, sizeof *seconds, tally_compare_doubles);
    const double median = seconds[(count - 1) / 2];

    w->timed = count;
    w->late = (late_steps){0};
    for (size_t i = count - 1; seconds[i] > 1.5 * median; i--) {
        w->late.share += 1 / (double)count;
        w->late.excess += (seconds[i] / median - 1) / (double)count;
    }
    return median;
}

/* The first gradient prepares the kernels.  *seconds <- the median of the others, if there is time for any. */
static tally_status time_gradients(const tally_run *run, tally_samples s,
                                   size_t repeats, double *seconds, workload *w)
{
    tally_objective *f = run->f;
    TALLY_SCOPED tally_real *g =
        tally_allocate(run_exchanged_layout(run)->length + 1, sizeof *g);
    __attribute__((cleanup(tally_working_set_close))) tally_working_set set = {0};
    TALLY_SCOPED tally_real *buffers = NULL;
    tally_status status = TALLY_OK;
    double times[MAX_REPEATS] = {0}, total = 0;

    if (!g) return TALLY_FAIL(MEMORY, "no memory for a trial gradient");
    TALLY_TRY(tally_buffers_allocate(f, &buffers));
    tally_buffers_save(f, buffers);
    for (size_t i = 0; i < repeats && !status; i++) {
        const double start = timing_now(run->comm);

        status = take_gradient(run, s, &set, g);
        total += times[i] = timing_now(run->comm) - start;
        if (total > (i ? 1 : 3) * ample_seconds) repeats = i + 1;
    }
    tally_buffers_restore(f, buffers);
    *seconds = repeats > 1 ? workload_take_times(w, times + 1, repeats - 1) : times[0];
    return status;
}

static tally_status time_work(const tally_run *run, double samples, double *per_flop,
                              workload *w)
{
    const double batch = (double)run->options->batch;
    const double min = run->f->kept.length ? 2 : 1; /* for batch normalization */
    uint64_t rows[MAX_ROWS];
    const double ample = ample_flops / work_of(run, draw(run, 1, rows));
    const double count =
        fmin(fmax(fmin(samples / (MIN_REPEATS + 1), ample), min), batch);
    const tally_samples s = draw(run, (size_t)count, rows);
    double seconds = 0;

    TALLY_TRY(time_gradients(
        run, s, (size_t)recipe_clamp(samples / count, MIN_REPEATS, MAX_REPEATS),
        &seconds, w));
    *per_flop = seconds / work_of(run, s);
    return TALLY_OK;
}

/* The trial has timed the backbone's forward pass, which the run computes once for each sample. */
static void cache_features(const tally_run *run, double per_flop, workload *w)
{
    const double head = per_flop * (double)w->sizes.weights;

    if (!sim_counts_flops(run->comm))
        w->features = w->per_sample * (w->rows + w->test_rows + w->epoch_rows);
    w->per_sample = 6 * head;
    w->per_evaluated = 2 * head;
    w->per_batch =
        per_flop * overhead_flops + 3 * sizeof(tally_real) * flops_per_byte * head;
}

/* Scattered rows miss the cache, and take longer than as many dense weights. */
tally_status workload_add_update(workload *w, const tally_run *run, rank_rates rates)
{
    enum { SCATTER_FACTOR = 3, MIN_WIDTH = 8 };

    const cost_table *t = &w->sizes.table;
    const double batch = (double)run->sampler.batch;
    double seconds = 0;

    if (!(w->per_flop > 0)) TALLY_TRY(timing_of_flop(run->comm, rates, &w->per_flop));
    TALLY_TRY(timing_of_update(
        run->comm, rates, w->sizes.weights - (w->updates_rows ? t->rows * t->width : 0),
        &seconds));
    w->update += seconds;
    if (!w->updates_rows) return TALLY_OK;
    TALLY_TRY(timing_of_update(run->comm, rates,
                               (size_t)cost_table_touched(t, batch) *
                                   tally_max(t->width, MIN_WIDTH),
                               &seconds));
    w->per_sample += SCATTER_FACTOR * seconds / batch;
    return TALLY_OK;
}

tally_status workload_measure(const tally_run *run, double samples, rank_rates rates,
                              workload *w)
{
    double per_flop = 0;

    *w = count_work(run);
    w->timed = (size_t)recipe_clamp(samples / (double)run->options->batch - 1,
                                    MIN_REPEATS, WORKLOAD_MAX_TIMED);
    if (sim_counts_flops(run->comm))
        per_flop = 1 / (isinf(rates.products) ? workload_flops(run) : rates.products);
    else if (run_internals_of(run)->is_described)
        TALLY_TRY(timing_of_layer_flop(run->comm, &per_flop));
    else
        TALLY_TRY(time_work(run, samples, &per_flop, w));
    workload_scale(w, per_flop);
    if (sim_counts_flops(run->comm) || run_internals_of(run)->is_described)
        w->per_flop = per_flop;
    if (run_will_cache_features(run)) cache_features(run, per_flop, w);
    TALLY_TRY(workload_add_update(w, run, rates));
    w->update += workload_sleep(run);
    const double step = workload_step_of(w, run->options);

    if (step > 0)
        w->late.excess *= 1 - w->update / step; /* only gradients were timed */
    return TALLY_OK;
}

tally_status workload_split(workload *w, const tally_run *run)
{
    const tally_config *o = run->options;
    const double batch = (double)o->batch, sleep = workload_sleep(run);
    const double batches =
        o->accumulate ? (double)o->accumulate : w->rows / run->workers / batch;
    SCOPED_OBJECTIVE first = {0};
    const pipeline_schedule schedule = run_stage_schedule(o, &run->source, 1);
    const tally_network net = tally_network_of(run->comm);
    const bool has_free_messages = sim_counts_flops(run->comm) &&
                                   (isinf(workload_rates(run).memory) ||
                                    net.nodes == 1 || !tally_network_uses_tcp(&net));
    const cost_job job = {
        .options = o,
        .network = net,
        .compute = workload_step(w, batch, batches) - w->update,
        .work = has_free_messages ? 0 : 2 * tally_network_tcp_cost(&net).message,
        .net = &first,
        .samples = (size_t)w->rows};
    double seconds;

    TALLY_TRY(
        run_task_describe(o, &run->source, run_stage_split(&schedule, 0), &first));
    TALLY_TRY(run_pipeline_seconds(&job, w->update - sleep, &seconds));
    w->sizes = workload_sizes_of(&first);
    w->per_sample = seconds / (batch * batches);
    w->per_batch = 0;
    w->update = sleep;
    w->matrix_flops /= (double)o->pipeline;
    w->matrix_weights /= (double)o->pipeline;
    return TALLY_OK;
}

step_cost workload_layer_cost(const workload *w, const tally_run *run,
                              tally_network network, uint64_t first, uint64_t end)
{
    const rank_rates rates = workload_rates(run);
    const cost_job job = {
        .options = run->options,
        .network = network,
        .pass = rates.memory > 0 ? rates_pass_seconds(&rates, w->sizes.weights) : 0,
        .compute = w->per_batch + (double)run->options->batch * w->per_sample,
        .net = run->f,
        .samples = (size_t)w->rows,
        .flops = 1 / w->per_flop,
        .steps = {first, end - first}
    };
    step_cost cost;

    return train_cost(&job, &cost) ? (step_cost){0} : cost;
}
