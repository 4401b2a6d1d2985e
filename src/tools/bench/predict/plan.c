/* plan.c — what is to be trained, measured on one rank.
 *
 *     computing   the workload that --strategy auto measures; what it asks of a core:
 *                 operations, and bytes of samples and of weights
 *     core        the rates of products and of memory
 *     work        what each exchange computes, on one rank alone
 *
 * Every rank measures by itself and all do at once, as they will compute; the slowest
 * counts.  Nothing is measured under the modeled clock, or if both the computing and the links are given. */

#include "tools/bench/predict/plan.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/system/clock.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/transport/sim/sim.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/simulated_team.h"
#include "parallel/exchange/exchange.h"
#include "plan/request/names.h"
#include "run/auto/timing.h"
#include "run/auto/trial.h"
#include "run/config/config.h"
#include "run/dry_run.h"
#include "run/internals.h"
#include "run/rows/exchange.h"
#include "run/step_cost.h"
#include "tools/bench/bench.h"
#include "tools/console/split/preview.h"

#include <math.h>
#include <stdio.h>

enum { BYTES = 32 << 20 }; /* that no cache of a core holds */

typedef struct planner {
    const bench_given *given;
    const json_t *options;
    tally_comm *comm;
    bench_plan *plan;
} planner;

static tally_status measure_method(const planner *m, bench_method *method)
{
    tally_config o = *method->request->resolved;
    const tally_about *exchange = tally_spec_member(&tally_exchange_family, o.exchange);
    char spec[64];

    snprintf(spec, sizeof spec,
             tally_options_find(exchange, "rank") ? "%s:rank=%llu" : "%s",
             exchange->name, (unsigned long long)m->given->factors);
    o.exchange = spec;
    return timing_of_compression(m->plan->clock, bench_assumed_rates(m->plan), &o,
                                 m->plan->job.sizes.weights, &method->work,
                                 &method->serve);
}

/* The measured run is synchronous, at the speed that the given trainer has. */
static tally_status copy_speed(const char *trainer, tally_run *run)
{
    char nap[TALLY_OPTION_TEXT_MOST], flops[TALLY_OPTION_TEXT_MOST];
    const tally_about *about;
    void *options;

    if (!trainer) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_trainer_family, trainer, &about, &options));
    tally_options_get(about, options, "nap", nap);
    tally_options_get(about, options, "flops", flops);
    tally_options_close(about, options);
    if (nap[0]) TALLY_TRY(tally_run_set(run, "trainer.nap", nap));
    return flops[0] ? tally_run_set(run, "trainer.flops", flops) : TALLY_OK;
}

/* The gradient as the objective says; the rule reads it, and reads and writes the
 * weights and what it keeps of each. */
static bench_load load_of(const tally_run *run)
{
    const tally_objective *f = run->f;
    tally_samples all = {.count = (size_t)run->options->batch}, none = {0};
    double times = (double)run->options->accumulate,
           rule = 3 * (double)(f->layout.length * sizeof(tally_real));

    if (!f->ops->cost) return (bench_load){0};
    for (size_t i = 0; i < run->rule.state.count; i++)
        rule += 2 * (double)run->rule.state.bytes[i];
    if (!run->rule.ops)
        rule += 4 * (double)(f->layout.length * sizeof(tally_real)); /* as AdamW */
    if (run->learner->updates_rows)
        rule *= (double)run->learner->dense.length / (double)f->layout.length;
    tally_cost of_all = f->ops->cost(f, all), of_none = f->ops->cost(f, none);
    return (bench_load){.flops = times * of_all.flops,
                        .sample_bytes = times * (of_all.bytes - of_none.bytes),
                        .weight_bytes = times * of_none.bytes + rule};
}

/* Simulated ranks share a core: one of them measures it. */
static tally_status measure_core(planner *m)
{
    bench_memory memory = {.read = (double)INFINITY};
    double products = (double)INFINITY;

    if (!m->comm->ops->spend || m->comm->rank == 0) {
        TALLY_TRY(bench_memory_measure(BYTES, &memory));
        TALLY_TRY(bench_product_measure(
            1024,
            simulated_team_is_active() ? tally_thread_seconds : tally_monotonic_seconds,
            &products));
    }
    m->plan->core = (bench_core){products, memory.read};
    return TALLY_OK;
}

/* Only a command derives the model for sparse features, and the measured run is none. */
static tally_status copy_sparse_model(const bench_plan *p, tally_run *run)
{
    const settings *request = p->methods.request;
    __attribute__((cleanup(tally_run_close))) tally_run command = {0};

    if (!request || !request->resolved || request->resolved->pipeline > 1 ||
        !tally_spec_provides(&tally_source_family, request->resolved->data,
                             "sparse_rows"))
        return TALLY_OK;
    TALLY_TRY(tally_config_copy(&command, request, bench_methods_share));
    TALLY_TRY(tally_dry_run_open_data(&command, p->alone));
    if (!(run_internals_of(&command)->facts.model.table_width > 0)) return TALLY_OK;
    TALLY_TRY(tally_run_set(run, "model", command.options->model));
    return tally_run_set(run, "rule", command.options->rule);
}

static bool is_of_one_rank(const char *name)
{
    return bench_methods_share(name) &&
           !tally_config_field_is_of(name, "pipeline pipeline_compression");
}

/* Preference pairs need the reference model's results for a gradient, so they are estimated too. */
static tally_status open_run(const planner *m, tally_run *run)
{
    bench_plan *p = m->plan;
    double bytes;
    bool is_small;

    TALLY_TRY(tally_config_take(run, m->options, is_of_one_rank));
    TALLY_TRY(
        copy_speed(json_string_value(json_object_get(m->options, "trainer")), run));
    TALLY_TRY(copy_sparse_model(p, run));
    TALLY_TRY(tally_dry_run_open_data(run, p->alone));
    TALLY_TRY(cli_preview_size(run, &bytes, &is_small));
    TALLY_TRY(is_small && !m->given->estimates ? tally_dry_run_open_rest(run)
                                               : tally_dry_run_describe_rest(run));
    p->is_estimated = run_internals_of(run)->is_described |=
        !trial_times_gradients(run);
    return TALLY_OK;
}

/* Sets p->work, and p->compute unless it is given. */
static tally_status time_step(const planner *m, tally_run *run)
{
    enum { TIMED_BATCHES = 6 };

    bench_plan *p = m->plan;
    const double batch = (double)run->options->batch;

    if (p->is_compute_given) {
        p->work = workload_of_steps(run, p->compute);
        return p->clock ? workload_add_update(&p->work, run, bench_assumed_rates(p))
                        : TALLY_OK;
    }
    const bool has_only_gradients =
        p->job.is_modeled && !p->clock && p->methods.request->resolved->pipeline == 1;
    rank_rates rates = bench_assumed_rates(p);

    if (has_only_gradients) rates.memory = (double)INFINITY;
    TALLY_TRY(workload_measure(run, TIMED_BATCHES * batch, rates, &p->work));
    p->compute = workload_step(&p->work, batch, p->batch / batch);
    if (tally_spec_provides(&tally_rule_family, run->options->rule,
                            "orthogonal_updates") &&
        !has_only_gradients)
        p->orthogonalization = p->work.matrix_flops * p->work.per_flop / p->compute;
    p->compute *= 1 + p->orthogonalization;
    return TALLY_OK;
}

/* The given rates, and for those that are missing the typical ones if nothing is measured. */
static void describe_core(const bench_given *given, const tally_config *o,
                          bench_plan *p)
{
    p->job.is_modeled = !p->is_compute_given && sim_counts_flops(p->alone);
    p->assumes_rates =
        p->job.is_modeled || (p->is_compute_given && given->is_elsewhere);
    p->threads = o->threads         ? (size_t)o->threads
                 : p->assumes_rates ? 1
                                    : tally_gemm_thread_count();
    p->core = given->core;
    if (!p->assumes_rates) return;
    rank_rates typical = rates_of_threads(p->threads, given->max_memory);

    if (p->job.is_modeled) typical.products = workload_flops(&p->run);
    if (isnan(p->core.products)) p->core.products = typical.products;
    if (isnan(p->core.memory)) p->core.memory = typical.memory;
}

static cost_gpu gpu_cost_of(const bench_gpu *gpu, size_t weights)
{
    if (!(gpu->pcie > 0)) return (cost_gpu){0};
    return rates_of_gpu(
        rates_pass_seconds(&(rank_rates){.memory = gpu->memory}, weights),
        (double)(weights * sizeof(tally_real)) / gpu->pcie);
}

static tally_status look_at(planner *m, tally_run *run)
{
    bench_plan *p = m->plan;

    TALLY_TRY(open_run(m, run));
    const tally_config *o = run->options;

    p->job = (cost_job){.sizes = run_cost_sizes(run, (size_t)m->given->factors),
                        .net = run->f,
                        .samples = (size_t)run->sampler.train_count};
    p->job.gpu = gpu_cost_of(&m->given->gpu, p->job.sizes.weights);
    run_describe_statistics(run, &p->job);
    p->facts = &run_internals_of(run)->facts;
    p->is_compute_given = !isnan(m->given->compute);
    describe_core(m->given, p->methods.request->resolved, p);
    p->strong = m->given->strong || o->global_batch || !o->accumulate;
    p->batch = (double)(o->accumulate ? o->batch * o->accumulate : p->job.samples);
    for (size_t k = 0; k < p->methods.count && p->clock; k++)
        TALLY_TRY(measure_method(m, &p->methods.at[k]));
    if (p->clock)
        TALLY_TRY(timing_of_update(p->clock, bench_assumed_rates(p),
                                   p->job.sizes.weights, &p->job.update));
    p->load = load_of(run);
    p->compute = m->given->compute;
    if (!p->assumes_rates &&
        (isnan(p->compute) || isnan(p->core.products) || isnan(p->core.memory)))
        TALLY_TRY(measure_core(m));
    return time_step(m, run);
}

/* What the slowest rank has. */
static tally_status agree_on_least(tally_comm *c, bench_plan *p)
{
    double mine[] = {1 / p->compute, p->core.products, p->core.memory};
    TALLY_SCOPED double(*all)[3] = NULL;

    TALLY_TRY(tally_gather_new(c, mine, sizeof mine, &all));
    for (int r = 0; r < c->size; r++)
        for (int k = 0; k < 3; k++)
            mine[k] = fmin(mine[k], all[r][k]);
    p->compute = 1 / mine[0];
    p->core = (bench_core){mine[1], mine[2]};
    return TALLY_OK;
}

/* Computing that was measured here, on the cores that are given. */
static void move_to_core(planner *m)
{
    bench_plan *p = m->plan;
    bench_core here = p->core, there = m->given->core;

    if (!isnan(there.products)) p->core.products = there.products;
    if (!isnan(there.memory)) p->core.memory = there.memory;
    if (isnan(m->given->compute) && p->load.flops > 0)
        p->compute *= bench_load_seconds(&p->load, &p->core, 1) /
                      bench_load_seconds(&p->load, &here, 1);
}

tally_status bench_plan_measure(tally_comm *c, const json_t *options,
                                const bench_given *given, bench_plan *p)
{
    planner m = {.given = given, .options = options, .comm = c, .plan = p};

    TALLY_TRY(tally_comm_split(c, c->rank, 0, &p->alone));
    p->clock = given->bare ? NULL : p->alone;
    tally_status status = tally_agree(c, look_at(&m, &p->run));

    if (!status) status = agree_on_least(c, p);
    if (!status && !p->assumes_rates) move_to_core(&m);
    if (status || given->bare) return status;
    if (!p->assumes_rates && tally_gemm_thread_count() > 1 && isnan(given->core.memory))
        return tally_agree(c, timing_of_pass(p->clock, (rank_rates){0},
                                             p->job.sizes.weights, &p->job.pass));
    p->job.pass = rates_pass_seconds(&p->core, p->job.sizes.weights);
    return TALLY_OK;
}

void bench_plan_close(bench_plan *p)
{
    bench_methods_close(&p->methods);
    tally_run_close(&p->run);
    if (p->alone) tally_comm_close(p->alone);
}
