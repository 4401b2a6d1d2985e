/* auto.c — --strategy auto: chooses how the ranks of a run communicate.
 *
 *     each rank    finds the methods that suit the other options and fit its memory, and times a
 *                  few steps and the compressors (trial.c)
 *     all          gather that; the slowest rank counts, unless work can follow speed (speeds.c)
 *     each rank    predicts every method on the measured links (prediction.c), and takes the
 *                  best as if its flags had been given (run/plan) */

#include "run/auto/auto.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/measurement.h"
#include "comm/transport/sim/sim.h"
#include "run/auto/options.h"
#include "run/auto/prediction.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rollback.h"
#include "run/config/config.h"
#include "run/footprint.h"
#include "run/internals.h"
#include "run/plan/plan.h"
#include "run/step_cost.h"
#include "train/observer.h"

#include <math.h>
#include <stdio.h>

/* Methods take a few vectors more than all-reduce.  Below this size nobody checks that they fit. */
static const size_t small_vector_bytes = (size_t)16 << 20;

typedef struct measurement {
    trial_result trial;
    double pass;
    auto_terms terms[AUTO_METHODS];
} measurement;

/* Where the time of a step comes from: one of the two is NULL. */
typedef struct step_source {
    const trial_ops *ops;
    const trial_result *of_program;
} step_source;

const auto_choice *auto_choice_of(const tally_run *run)
{
    static const auto_choice none;

    return run_internals_of(run) ? &run_internals_of(run)->choice : &none;
}

/* ---- one rank ---- */

static const tally_exchange_ops *exchange_of(const tally_config *o)
{
    return (const void *)tally_spec_member(&tally_exchange_family, o->exchange);
}

/* The vote is for an optimizer that sends signs anyway.  The expected steps of local methods are
 * those on IID data. */
static bool keeps_the_problem(const tally_config *o, const auto_method *method)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    if (exchange_of(o)->form == TALLY_BITS) return rule->takes_bits && rule->propose;
    return !method->local || tally_config_is_default("shards", o->shards);
}

static bool fits_memory(const tally_run *run, const tally_config *chosen,
                        size_t weights)
{
    const size_t ranks =
        (size_t)(run->comm->ops->spend ? run->comm->size : run->comm->node_size);
    tally_config options = *run->options;

    if (run->objective || ranks * weights * sizeof(tally_real) < small_vector_bytes)
        return true;
    options.exchange = chosen->exchange;
    options.codec = chosen->codec;
    options.mix = chosen->mix;
    options.outer = chosen->outer;
    options.trainer = chosen->trainer;
    options.consistency = chosen->consistency;
    return !tally_footprint_exceeds(run, &options);
}

/* Compression is free where only FLOPs are counted. */
static tally_status measure_work(const tally_run *run, const tally_config *o,
                                 size_t weights, auto_terms *terms)
{
    if (sim_counts_flops(run->comm) ||
        tally_provides(&exchange_of(o)->about, NULL, "exact_mean"))
        return TALLY_OK;
    TALLY_TRY(trial_time_exchange(o->exchange, o->codec, &terms->work));
    terms->work *= (double)weights / sim_speed_of(run->comm);
    return TALLY_OK;
}

/* *changed <- the run with the method's flags.  The choice will give a round length, with which the
 * recipe keeps the density of the messages. */
static void assess(const tally_run *run, const auto_method *method, size_t weights,
                   tally_run *changed, auto_terms *terms)
{
    const plan_facts *facts =
        run_internals_of(run) ? &run_internals_of(run)->facts : NULL;
    const bool has_mix = method->local && method != &auto_methods[AUTO_SERVER];
    char flags[AUTO_FLAGS_MAX];

    snprintf(flags, sizeof flags, "%s%s", method->flags,
             has_mix ? " --mix.every 8" : "");
    terms->usable = !auto_try_flags(run, facts, flags, changed) &&
                    keeps_the_problem(changed->options, method) &&
                    fits_memory(run, changed->options, weights) &&
                    !measure_work(run, changed->options, weights, terms);
    tally_error_clear();
}

static tally_status measure(const tally_run *run, step_source steps,
                            tally_run *candidates, measurement *m)
{
    enum { GATHER_PASSES = 3 }; /* of an uncompressed gather on one rank */

    if (steps.of_program)
        m->trial = *steps.of_program;
    else
        TALLY_TRY(trial_take_steps(run, steps.ops, &m->trial));
    if (!sim_counts_flops(run->comm) &&
        !trial_time_exchange("gather", "fp32", &m->pass))
        m->pass *=
            (double)m->trial.sizes.weights / GATHER_PASSES / sim_speed_of(run->comm);
    for (size_t k = AUTO_EXACT + 1; k < AUTO_METHODS; k++)
        assess(run, &auto_methods[k], m->trial.sizes.weights, &candidates[k],
               &m->terms[k]);
    return TALLY_OK;
}

/* ---- all ranks ---- */

/* The stages of a pipeline differ. */
static void take_largest(cost_sizes *a, const cost_sizes *b)
{
    a->weights = tally_max(a->weights, b->weights);
    a->buffers = tally_max(a->buffers, b->buffers);
    a->norm_layers = tally_max(a->norm_layers, b->norm_layers);
    a->norm_channels = tally_max(a->norm_channels, b->norm_channels);
    for (size_t i = 0; i < 2; i++)
        a->factors[i] = tally_max(a->factors[i], b->factors[i]);
}

static void take_slowest(auto_conditions *c, const measurement *m)
{
    c->job.compute = fmax(c->job.compute, m->trial.step_seconds);
    c->job.pass = fmax(c->job.pass, m->pass);
    c->steps = tally_max(c->steps, m->trial.steps);
    take_largest(&c->job.sizes, &m->trial.sizes);
    for (size_t k = 0; k < AUTO_METHODS; k++) {
        auto_terms *t = &c->terms[k];

        t->usable = t->usable && m->terms[k].usable;
        t->work = fmax(t->work, m->terms[k].work);
    }
}

static tally_status compare_speeds(const tally_run *run, const measurement *all,
                                   auto_conditions *c)
{
    TALLY_SCOPED double *seconds =
        tally_allocate((size_t)run->workers, sizeof *seconds);

    if (!seconds) return TALLY_FAIL(MEMORY, "no memory for %d times", run->workers);
    for (int r = 0; r < run->comm->size; r++)
        seconds[r % run->workers] =
            fmax(seconds[r % run->workers], all[r].trial.step_seconds);
    TALLY_TRY(auto_compare_speeds(run, seconds, &c->speeds));
    if (c->speeds.given > 0) c->job.compute = c->speeds.given;
    return TALLY_OK;
}

static tally_status gather_conditions(const tally_run *run, step_source steps,
                                      tally_run *candidates, auto_conditions *c)
{
    TALLY_SCOPED measurement *all = NULL;
    measurement mine = {0};

    TALLY_TRY(measure(run, steps, candidates, &mine));
    TALLY_TRY(tally_gather_new(run->comm, &mine, sizeof mine, &all));
    for (size_t k = 0; k < AUTO_METHODS; k++) {
        c->terms[k].usable = true;
        c->options[k] = k == AUTO_EXACT ? run->options : candidates[k].options;
    }
    for (int r = 0; r < run->comm->size; r++)
        take_slowest(c, &all[r]);
    run_describe_statistics(run, &c->job);
    return compare_speeds(run, all, c);
}

static tally_status choose_exact(auto_choice *choice, const char *reason)
{
    snprintf(choice->flags, sizeof choice->flags, "%s", auto_methods[AUTO_EXACT].flags);
    snprintf(choice->reason, sizeof choice->reason, "%s", reason);
    return TALLY_OK;
}

/* The replicas of a pipeline stage are consecutive ranks. */
static tally_status choose_among(const tally_run *run, step_source steps,
                                 tally_run *candidates, auto_choice *choice)
{
    tally_comm *comm = run->comm;
    auto_conditions c = {0};

    if (run->workers == 1)
        return choose_exact(choice, "a single replica has no gradients to exchange");
    TALLY_TRY(tally_network_measure(comm));
    const tally_network all = tally_network_of(comm);

    c.job.network = tally_network_block(&all, (int)run->options->pipeline);
    if (c.job.network.nodes == 1)
        return choose_exact(choice, "the replicas share one host, so no gradient "
                                    "crosses a network");
    const double begin = tally_now(comm);

    TALLY_TRY(gather_conditions(run, steps, candidates, &c));
    choice->seconds = tally_now(comm) - begin;
    if (c.job.sizes.weights == 0)
        return choose_exact(choice, "no trial step could be taken");
    const auto_plan plan = auto_best_plan(&c);

    auto_explain(&c, &plan, choice);
    return TALLY_OK;
}

static tally_status choose(const tally_run *run, step_source steps, auto_choice *choice)
{
    TALLY_SCOPED tally_run *candidates =
        tally_allocate(AUTO_METHODS, sizeof *candidates);

    if (!candidates) return TALLY_FAIL(MEMORY, "no memory for the options");
    const tally_status status = choose_among(run, steps, candidates, choice);

    for (size_t k = 0; k < AUTO_METHODS; k++)
        tally_config_close(&candidates[k]);
    return status;
}

tally_status auto_recommend(const tally_run *run, tally_comm *comm, double step_seconds,
                            uint64_t steps, auto_choice *choice)
{
    trial_result trial = {.step_seconds = step_seconds, .steps = steps};
    tally_run placed = *run;

    placed.comm = comm;
    placed.workers = comm->size;
    trial.sizes = trial_sizes_of(run->objective);
    *choice = (auto_choice){0};
    return choose(&placed, (step_source){.of_program = &trial}, choice);
}

/* ---- the run ---- */

static tally_status adopt_flags(tally_run *run, const char *flags)
{
    return plan_apply(run, &run_internals_of(run)->facts, flags);
}

/* A program resumes without the stored options. */
static tally_status adopt_stored(tally_run *run, const json_t *options)
{
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const char *value = json_string_value(json_object_get(options, o->name));

        if (value && auto_sets(o->name) && !tally_config_says(run, o->name))
            TALLY_TRY(tally_run_set(run, o->name, value));
    }
    return plan_apply(run, &run_internals_of(run)->facts, NULL);
}

/* The manifest is written again, so the choice is read even without the strategy. */
static tally_status resume(tally_run *run, auto_choice *choice)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, run->resume));
    auto_choice_read(choice, json_object_get(description, "auto"));
    if (!description || !auto_is_requested(run)) return TALLY_OK;
    if (choice->flags[0])
        run_say(run, "--strategy auto keeps its choice: %s", choice->flags);
    else
        run_warn(run, "--strategy auto has no effect: a resumed run keeps its options");
    return adopt_stored(run, json_object_get(description, "options"));
}

tally_status auto_choose(tally_run *run, tally_status earlier, const trial_ops *ops)
{
    char fixed[AUTO_FLAGS_MAX];

    if (run->resume && !earlier) return resume(run, &run_internals_of(run)->choice);
    if (run->resume || !auto_is_requested(run)) return earlier;
    TALLY_TRY(tally_agree(run->comm, earlier));
    auto_choice *choice = &run_internals_of(run)->choice;

    if (run->objective)
        return TALLY_FAIL(UNSUPPORTED,
                          "strategy auto times steps of Tally's own models, but this "
                          "program computes the gradients; name a strategy, such as "
                          "allreduce or sparseloco");
    if (auto_fixed_flags(run, fixed, sizeof fixed)) {
        run_warn(run, "--strategy auto has nothing to choose with %s", fixed);
        return TALLY_OK;
    }
    if (tally_rollback_recall_choice(run, choice))
        return adopt_flags(run, choice->flags);
    TALLY_TRY(choose(run, (step_source){.ops = ops}, choice));
    run_say(run, "--strategy auto chose: %s", choice->flags);
    run_say(run, "because %s", choice->reason);
    return adopt_flags(run, choice->flags);
}
