/* forecast.c — what a run on several ranks gains over one host.
 *
 *     this run    its first steps, extended to its length, and the evaluations; in a dry run,
 *                 the cost model (plan/cost/prediction.c)
 *     one host    the plan of one host with backpropagation, and the workload of the whole
 *                 network; without one, the computation of all ranks one after the other */

#include "run/auto/forecast.h"

#include "base/declaration.h"
#include "base/digits.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "comm/transport/sim/sim.h"
#include "comm/transport/virtual/pool.h"
#include "kernels/machine/topology.h"
#include "plan/cost/search.h"
#include "plan/exchange/rows.h"
#include "plan/method/auto_options.h"
#include "plan/plan.h"
#include "run/auto/measurement.h"
#include "run/auto/trial.h"
#include "run/internals.h"
#include "run/step_cost.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static const double min_speedup = 1.2;
static const double timed_share = 0.05, max_timed_seconds = 10;

static bool has_virtual_ranks(const tally_run *run)
{
    return tally_provides(&run->comm->ops->about, NULL, "virtual_ranks");
}

/* Virtual ranks on one host are not there for speed. */
static bool is_wanted(const tally_run *run)
{
    return run->comm->rank == 0 && run->comm->size > 1 &&
           !(has_virtual_ranks(run) && run->comm->nodes == 1);
}

/* Whether the trainer updates layers by a method of its own, which all-reduce does not replace. */
static bool solves_layers(const tally_run *run)
{
    return tally_provides(&run->trainer->about, NULL, "full_batch") ||
           tally_provides(&run->trainer->about, NULL, "layer_stages");
}

/* Whether the work of the run is known from a workload. */
static bool has_workload(const tally_run *run)
{
    return !has_virtual_ranks(run) && run->f->source && !run->trainer->objective &&
           (tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE) || solves_layers(run));
}

static bool warns(const run_forecast *f)
{
    return f->one_host_seconds > 0 && f->one_host_seconds < min_speedup * f->seconds &&
           f->seconds >= FORECAST_SHORT_SECONDS;
}

/* ---- one host, and better flags ---- */

static bool is_not_method(const char *name)
{
    return !tally_config_field_is_of(
        name,
        "strategy trainer consistency exchange codec aggregate mix outer zero groups "
        "pipeline pipeline_compression pipeline_shares");
}

/* The other ranks wait for the search, which must not pass for a stall. */
static bool has_time_to_search(const tally_config *o)
{
    static const double min_timeout = 2;

    return !(o->patience > 0 && o->patience < min_timeout) &&
           !(o->timeout > 0 && o->timeout < min_timeout);
}

static bool is_all_reduce(const tally_run *run)
{
    return tally_trainer_has(run->trainer, TALLY_LEARNS) &&
           tally_config_is_default("mix", run->options->mix) &&
           tally_config_is_default("exchange", run->options->exchange);
}

/* Predictions assume a core for each rank. */
static bool is_oversubscribed(const tally_run *run)
{
    const tally_comm *c = run->comm;

    return c->nodes == 1 && !tally_provides(&c->ops->about, NULL, "simulated_ranks") &&
           (size_t)c->size > tally_topology_cores();
}

static void find_better(run_forecast *f, const tally_run *run, auto_conditions *c,
                        double start)
{
    if (run_internals_of(run)->choice.flags[0] || auto_time_methods(c, run->comm))
        return;
    c->may_drop_hosts = auto_suits_fewer_hosts(c->request);
    const auto_plan best = auto_best_plan(c);
    const auto_plan all = auto_default_plan(c, auto_count_hosts(c));
    /* If all-reduce is slower than predicted, other flags may be too. */
    const double seconds =
        is_all_reduce(run) ? fmin(f->seconds, start + all.seconds) : f->seconds;

    if (best.hosts == 1 || (start + best.cost) * min_speedup < seconds) {
        auto_explain(c, &best, &f->better);
        f->better.expected_seconds += start;
    }
}

static auto_conditions conditions_of(const workload *load, const settings *request,
                                     const tally_run *run)
{
    auto_conditions c = auto_conditions_of(request, run);

    c.timings.load = *load;
    c.job.sizes = load->sizes;
    run_describe_statistics(run, &c.job);
    if (!sim_counts_flops(run->comm)) c.timings.flop = load->per_flop;
    return c;
}

/* Dense steps do not tell how fast one host would update only the touched rows of a table. */
static bool would_update_rows(const run_forecast *f, const tally_run *run,
                              const tally_config *one_host)
{
    const cost_table *t = &f->load.sizes.table;

    return t->rows && !t->has_tokens && !f->load.updates_rows &&
           isfinite(workload_rates(run).memory) && !plan_find_row_obstacle(one_host);
}

/* start: the seconds that one host needs before its first step.  A pipeline gets no flags, since
 * its model may not fit without it. */
static void compare_with_one_host(run_forecast *f, const tally_run *run, double start)
{
    const double batch = tally_provides(&run->trainer->about, NULL, "full_batch") ? 0
                         : solves_layers(run)
                             ? (double)run->options->batch
                             : (double)run->sampler.batch * run->workers;
    SCOPED_SETTINGS request = {0};

    if (!(f->load.per_sample > 0) || !has_workload(run) || run->comm->size == 1 ||
        run->resume || tally_settings_copy(&request, f->request, is_not_method) ||
        plan_resolve(&request))
        return;
    auto_conditions c = conditions_of(&f->load, &request, run);

    c.job.network = tally_network_of(run->comm);
    const double seconds = auto_one_host_seconds(
        &c, (double)run->steps * (batch > 0 ? batch : f->load.rows));

    if (!isfinite(seconds)) return;
    f->one_host_seconds =
        would_update_rows(f, run, request.resolved) ? 0 : start + seconds;
    if (warns(f) && run->options->pipeline == 1 && has_time_to_search(run->options) &&
        !is_oversubscribed(run))
        find_better(f, run, &c, start);
}

/* The time of the remaining steps, and of the evaluations. */
static double layer_seconds(const run_forecast *f, const tally_run *run)
{
    const tally_network network = tally_network_of(run->comm);
    const step_cost cost =
        workload_layer_cost(&f->load, run, network, run->step, run->steps);
    const double steps = (double)(run->steps - run->step);

    if (!(cost.compute > 0)) return 0;
    return steps * step_cost_seconds(&cost) +
           auto_evaluation_seconds(&f->load, &network,
                                   steps / (double)run->steps_per_epoch);
}

/* ---- messages ---- */

static void warn(const run_forecast *f, const tally_run *run)
{
    const auto_choice *b = &f->better;
    const int hosts = run->comm->nodes > 1 ? b->hosts : b->ranks;
    char advice[3 * AUTO_FLAGS_MAX] = "", fixed[AUTO_FLAGS_MAX];
    size_t used = 0;

    if (is_oversubscribed(run)) {
        const size_t cores = tally_topology_cores();

        snprintf(advice, sizeof advice, "; they share %zu core%s", cores,
                 tally_text_plural(cores));
    } else if (b->flags[0]) {
        const bool replaces = auto_fixed_flags(f->request, fixed, sizeof fixed);

        tally_text_append(
            advice, sizeof advice, &used,
            "; expect %s s on %d %s%s with %s, or use --strategy auto%s%s",
            TALLY_DIGITS(b->expected_seconds, 3), hosts,
            auto_host_word(run->comm->nodes), tally_text_plural((uint64_t)hosts),
            b->flags, replaces ? ", both without " : "", fixed);
    }
    run_warn(run, "the expected speedup of %d ranks over one %s is only %.2g%s",
             run->comm->size, auto_host_word(run->comm->nodes),
             f->one_host_seconds / f->seconds, advice);
}

/* Where validation chooses the length, the figures are those of the limit. */
static void report(run_forecast *f, const tally_run *run)
{
    const double unneeded = (double)(run->steps - cycles_earliest_end(run)) /
                            (double)(run->steps - f->first_step);
    char range[64] = "", text[192] = "";
    size_t used = 0;

    tally_error_clear(); /* a figure that could not be found is left out */
    f->min_seconds = f->seconds - unneeded * (f->seconds - f->setup_seconds);
    if (unneeded > 0)
        snprintf(range, sizeof range, "%s to ", TALLY_DIGITS(f->min_seconds, 3));
    if (f->seconds >= 3600)
        tally_text_append(text, sizeof text, &used, " (%s hours)",
                          TALLY_DIGITS(f->seconds / 3600, 3));
    if (f->first_step)
        tally_text_append(text, sizeof text, &used, " for the remaining steps");
    if (f->one_host_seconds > 0)
        tally_text_append(
            text, sizeof text, &used, ", against %s%s s on one %s (speedup %s)",
            unneeded > 0 ? "up to " : "", TALLY_DIGITS(f->one_host_seconds, 3),
            auto_host_word(run->comm->nodes),
            TALLY_DIGITS(f->one_host_seconds / f->seconds, 2));
    run_say(run, "expected time: %s%s s%s%s", range, TALLY_DIGITS(f->seconds, 3), text,
            unneeded > 0 || run->options->early_stop
                ? "; validation may end the run earlier"
                : "");
    if (warns(f)) warn(f, run);
}

static json_t *known(double x)
{
    return x > 0 ? json_real(x) : NULL;
}

/* Where validation chooses the length, the expected times are those of the earliest end. */
json_t *forecast_json(const run_forecast *f)
{
    if (!(f->seconds > 0)) return json_null();
    const auto_choice *b = &f->better;
    const double share = f->min_seconds / f->seconds;

    return json_pack("{s:f, s:f, s:o?, s:o?, s:s?, s:o?, s:o?}", "expected_seconds",
                     f->min_seconds, "max_seconds", f->seconds, "one_host_seconds",
                     known(share * f->one_host_seconds), "speedup",
                     known(f->one_host_seconds / f->seconds), "better_flags",
                     b->flags[0] ? b->flags : NULL, "better_ranks",
                     b->ranks ? json_integer(b->ranks) : NULL, "better_seconds",
                     known(share * b->expected_seconds));
}

/* ---- from the first steps ---- */

/* The seconds of a step if one host computed for all ranks; 0 if it is not known.  The time of
 * one stage does not tell that of the others. */
static double serial_step(const run_forecast *f, const tally_run *run, double gradient)
{
    const tally_config *o = run->options;
    const pool_placement p = tally_pool_placement(run->comm);
    const int at_once = has_virtual_ranks(run) ? (int)(p.concurrent * p.processes)
                        : run->comm->nodes > 1 ? run->comm->node_size
                                               : 1;

    if (o->pipeline > 1)
        gradient = workload_step(&f->load, (double)o->batch, (double)o->accumulate) -
                   f->load.update;
    if (!(gradient > 0) || solves_layers(run)) return 0;
    return gradient * run->comm->size / (double)o->pipeline / fmax(at_once, 1) +
           f->load.update;
}

/* A run's own update may be divided among its ranks, or be part of its exchange. */
static void take_load(run_forecast *f, const tally_run *run, double gradient)
{
    const batch_shares *shares = run->learner->shares;

    if (shares && shares->counts[0])
        gradient *= (double)run->sampler.batch / (double)shares->counts[0];
    f->load = workload_of_steps(run, gradient);
    if (workload_add_update(&f->load, run, workload_rates(run))) tally_error_clear();
}

/* How much longer the remaining steps take than the timed ones, since a network may grow. */
static double fit_layers(workload w, const tally_run *run, uint64_t first,
                         double gradient)
{
    const tally_network net = tally_network_of(run->comm);
    step_cost timed = workload_layer_cost(&w, run, net, first, run->step);

    if (!(timed.first_compute > 0)) return 1;
    if (!sim_counts_flops(run->comm) && gradient > 0)
        workload_scale(&w, gradient / timed.first_compute);
    timed = workload_layer_cost(&w, run, net, first, run->step);
    const step_cost rest = workload_layer_cost(&w, run, net, run->step, run->steps);

    return step_cost_seconds(&rest) / step_cost_seconds(&timed);
}

static void extrapolate(run_forecast *f, const tally_run *run)
{
    const double timed = (double)(run->step - f->window_step);
    const double gradient = (run->spent.gradient - f->window_spent.gradient) / timed;
    const double left = (double)(run->steps - run->step);
    const comm_usage *at_open = &run_internals_of(run)->usage.at_open;
    const tally_network net = tally_network_of(run->comm);
    double step = (run->spent.steps - f->window_spent.steps) / timed;

    if (solves_layers(run))
        step *= fit_layers(f->load, run, f->window_step, gradient);
    else if (gradient > 0 && tally_is_net(&run->net) && run->options->pipeline == 1 &&
             !(f->load.per_sample > 0))
        take_load(f, run, gradient);
    f->seconds =
        tally_now(run->comm) - at_open->since + left * step +
        auto_evaluation_seconds(&f->load, &net, left / (double)run->steps_per_epoch);
    /* One host reads the same data, but computes all cached features. */
    const double start = run_internals_of(run)->features
                             ? f->setup_seconds * run->comm->size
                         : tally_network_has_latency(run->comm) ? 0
                                                                : f->setup_seconds;

    const double serial = serial_step(f, run, gradient);

    if (serial > 0)
        f->one_host_seconds = start + (double)(run->steps - f->first_step) * serial;
    compare_with_one_host(f, run, start);
    report(f, run);
}

/* The timed steps are whole rounds.  Layers report their steps late, so they need several. */
static uint64_t round_steps(const tally_run *run)
{
    enum { LAYER_STEPS = 10 };

    const tally_config *o = run->options;
    const char *every =
        tally_spec_value(NULL,
                         tally_trainer_has(run->trainer, TALLY_HAS_CONSISTENCY)
                             ? o->consistency
                             : o->mix,
                         "every")
            .at;
    const uint64_t steps = every ? strtoull(every, NULL, 10) : 1;

    return solves_layers(run) ? LAYER_STEPS : steps ? steps : 1;
}

/* The first steps prepare kernels and connections, and a server's first rounds are short. */
static tally_status after_step(void *context, const step_event *event)
{
    run_forecast *f = context;
    const tally_run *run = event->run;
    const uint64_t length = run->steps - f->first_step,
                   timed = run->step - f->window_step;

    if (f->seconds > 0 || timed == 0) return TALLY_OK;
    if (run->step < run->steps) {
        const bool serves = tally_trainer_has(run->trainer, TALLY_HAS_CONSISTENCY);
        const uint64_t untimed = serves ? 1 + 2 * round_steps(run) : 3;

        if (run->step - f->first_step <= untimed / (length < 20 * untimed ? 2 : 1)) {
            f->window_step = run->step;
            f->window_spent = run->spent;
            return TALLY_OK;
        }
        if (((double)timed < timed_share * (double)length &&
             run->spent.steps - f->window_spent.steps < max_timed_seconds) ||
            timed % round_steps(run))
            return TALLY_OK;
    }
    extrapolate(f, run);
    return TALLY_OK;
}

static bool measure(run_forecast *f, const tally_run *run)
{
    return has_workload(run) && trial_measure_network(run, &f->load);
}

/* A parameter server does not know the time of a gradient until the run ends.  In other runs, messages
 * slow a short gradient down several times: they take the processor and the caches. */
static bool needs_own_timing(const tally_run *run)
{
    enum { MIN_STEPS = 50, MAX_WEIGHTS = 1 << 22, MAX_FLOPS = 1 << 29 };

    const tally_objective *f = run->f;

    if (run->options->pipeline > 1 || solves_layers(run)) return true;
    if (run->resume || run->attack.ops || run->adversary) return false;
    if (!tally_trainer_has(run->trainer, TALLY_LEARNS)) return true;
    return run->steps >= MIN_STEPS && f->layout.length <= MAX_WEIGHTS && f->ops->cost &&
           f->ops->cost(f, (tally_samples){.count = run->options->batch}).flops <=
               MAX_FLOPS;
}

void forecast_begin(run_forecast *f, tally_run *run)
{
    if (!is_wanted(run)) return;
    f->setup_seconds = tally_now(run->comm) -
                       run_internals_of(run)->usage.at_open.since -
                       (run->resume ? 0 : run_internals_of(run)->choice.seconds);
    if (needs_own_timing(run)) measure(f, run);
    f->first_step = f->window_step = run->step;
    f->hook = (step_hook){after_step, f};
    run_hooks_add(run, &f->hook);
}

/* ---- from the cost model ---- */

/* The time of the remaining steps and their evaluations; 0 if the options have no cost
 * model. */
static double predict(const run_forecast *f, const tally_run *run)
{
    const tally_config *o = run->options;
    workload load = f->load;

    if (solves_layers(run)) return layer_seconds(f, run);
    if (o->pipeline > 1 && workload_split(&load, run)) return 0;
    const auto_plan plan =
        auto_predict_given(conditions_of(&load, f->request, run), o, run->comm);

    return isfinite(plan.seconds)
               ? plan.seconds * (double)(run->steps - run->step) / plan.steps
               : 0;
}

void forecast_without_steps(run_forecast *f, const tally_run *run)
{
    if (run->step >= run->steps) return;
    f->first_step = run->step;
    f->seconds =
        run_internals_of(run)->choice.expected_seconds; /* of --strategy auto */
    if (f->seconds > 0 && auto_is_async(f->request))
        measure(f, run); /* its explanation has no time on one host */
    if (!(f->seconds > 0) && (is_wanted(run) || run->comm->size == 1) &&
        measure(f, run))
        f->seconds = predict(f, run);
    if (f->seconds > 0) compare_with_one_host(f, run, 0);
    if (f->seconds > 0) report(f, run);
    tally_error_clear();
}
