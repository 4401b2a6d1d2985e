/* auto.c — --strategy auto: chooses how the ranks of a run communicate.
 *
 *     each rank    finds the methods that suit the other options and fit its memory, and times a
 *                  few steps and the compressors (trial.c)
 *     all          gather that; the slowest rank counts
 *     each rank    predicts every method on the measured links (prediction.c), and takes the
 *                  best as if its flags had been given (options.c) */

#include "run/auto/auto.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/measurement.h"
#include "run/auto/options.h"
#include "run/auto/prediction.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rollback.h"
#include "run/config/config.h"
#include "run/footprint.h"
#include "run/internals.h"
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

/* The vote is for an optimizer that sends signs anyway.  The expected steps of local methods are
 * those on IID data. */
static bool keeps_the_problem(const tally_config *o, const auto_method *method)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    if (method->pattern == AUTO_VOTE) return rule->takes_bits && rule->propose;
    return !method->local || tally_config_is_default("shards", o->shards);
}

static bool fits_memory(const tally_run *run, const tally_config *chosen,
                        size_t weights)
{
    const size_t ranks =
        (size_t)(run->comm->ops->spend ? run->comm->size : run->comm->node_size);
    tally_config options = *run->options;
    tally_run copy = *run;

    if (run->objective || ranks * weights * sizeof(tally_real) < small_vector_bytes)
        return true;
    options.exchange = chosen->exchange;
    options.codec = chosen->codec;
    options.mix = chosen->mix;
    options.outer = chosen->outer;
    copy.options = &options;
    copy.observer = (tally_observer){0};
    return tally_footprint_check_plan(&copy) == TALLY_OK;
}

/* Simulated ranks spend no time on compression. */
static tally_status measure_terms(const tally_run *run, const tally_config *o,
                                  const auto_method *method, size_t weights,
                                  auto_terms *terms)
{
    tally_codec codec = {0};
    tally_status status = tally_codec_open(&codec, o->codec, 1, 0, 0);

    if (!status) terms->bytes = (double)tally_codec_bound(&codec, weights);
    tally_codec_close(&codec);
    if (status || method->pattern == AUTO_ALL_REDUCE || run->comm->ops->spend)
        return status;
    TALLY_TRY(trial_time_exchange(o->exchange, o->codec, &terms->work));
    terms->work *= (double)weights;
    return TALLY_OK;
}

static void assess(const tally_run *run, const auto_method *method, size_t weights,
                   auto_terms *terms)
{
    tally_run changed = {0};

    terms->usable = keeps_the_problem(run->options, method) &&
                    !auto_try_flags(run, method->flags, &changed) &&
                    fits_memory(run, changed.options, weights) &&
                    !measure_terms(run, changed.options, method, weights, terms);
    tally_config_close(&changed);
    tally_error_clear();
}

static tally_status measure(const tally_run *run, step_source steps, measurement *m)
{
    enum { GATHER_PASSES = 3 }; /* of an uncompressed gather on one rank */

    if (steps.of_program)
        m->trial = *steps.of_program;
    else
        TALLY_TRY(trial_take_steps(run, steps.ops, &m->trial));
    if (!run->comm->ops->spend && !trial_time_exchange("gather", "fp32", &m->pass))
        m->pass *= (double)m->trial.weights / GATHER_PASSES;
    for (size_t k = AUTO_EXACT + 1; k < AUTO_METHODS; k++)
        assess(run, &auto_methods[k], m->trial.weights, &m->terms[k]);
    return TALLY_OK;
}

/* ---- all ranks ---- */

static void take_slowest(auto_conditions *c, const measurement *m)
{
    c->compute = fmax(c->compute, m->trial.step_seconds);
    c->pass = fmax(c->pass, m->pass);
    c->steps = tally_max(c->steps, m->trial.steps);
    c->weights = tally_max(c->weights, m->trial.weights);
    for (size_t i = 0; i < 2; i++)
        c->factors[i] = tally_max(c->factors[i], m->trial.factors[i]);
    for (size_t k = 0; k < AUTO_METHODS; k++) {
        auto_terms *t = &c->terms[k];

        t->usable = t->usable && m->terms[k].usable;
        t->work = fmax(t->work, m->terms[k].work);
        t->bytes = fmax(t->bytes, m->terms[k].bytes);
    }
}

/* The backward pass is two thirds of a gradient, and only that of the last micro-batch sends. */
static tally_status gather_conditions(const tally_run *run, step_source steps,
                                      auto_conditions *c)
{
    const tally_config *o = run->options;
    TALLY_SCOPED measurement *all = NULL;
    measurement mine = {0};

    TALLY_TRY(measure(run, steps, &mine));
    TALLY_TRY(tally_gather_new(run->comm, &mine, sizeof mine, &all));
    for (size_t k = 0; k < AUTO_METHODS; k++)
        c->terms[k].usable = true;
    for (int r = 0; r < run->comm->size; r++)
        take_slowest(c, &all[r]);
    c->backward = o->accumulate ? c->compute * 2 / 3 / (double)o->accumulate : 0;
    c->buckets = tally_max(
        tally_divide_up(c->weights * sizeof(tally_real), o->bucket * 1024), 1);
    return TALLY_OK;
}

/* The replicas of a pipeline stage are consecutive ranks. */
static tally_network network_of_replicas(const tally_run *run)
{
    const size_t stages = (size_t)run->options->pipeline;
    tally_network network = tally_network_of(run->comm);

    network.ranks = run->workers;
    network.nodes = (int)tally_divide_up((size_t)network.nodes, stages);
    network.sites = (int)tally_divide_up((size_t)network.sites, stages);
    return network;
}

static tally_status choose_exact(auto_choice *choice, const char *reason)
{
    snprintf(choice->flags, sizeof choice->flags, "%s", auto_methods[AUTO_EXACT].flags);
    snprintf(choice->reason, sizeof choice->reason, "%s", reason);
    return TALLY_OK;
}

static tally_status choose(const tally_run *run, step_source steps, auto_choice *choice)
{
    tally_comm *comm = run->comm;
    auto_conditions c = {0};

    if (run->workers == 1)
        return choose_exact(choice, "a single replica has no gradients to exchange");
    TALLY_TRY(tally_network_measure(comm));
    c.network = network_of_replicas(run);
    if (c.network.nodes == 1)
        return choose_exact(choice, "the replicas share one host, so no gradient "
                                    "crosses a network");
    const double begin = tally_now(comm);

    TALLY_TRY(gather_conditions(run, steps, &c));
    choice->seconds = tally_now(comm) - begin;
    if (c.weights == 0) return choose_exact(choice, "no trial step could be taken");
    const auto_plan plan = auto_best_plan(&c);

    auto_explain(&c, &plan, choice);
    return TALLY_OK;
}

tally_status auto_recommend(const tally_run *run, tally_comm *comm, double step_seconds,
                            uint64_t steps, auto_choice *choice)
{
    trial_result trial = {.step_seconds = step_seconds, .steps = steps};
    tally_run placed = *run;

    placed.comm = comm;
    placed.workers = comm->size;
    trial_count_weights(&run->objective->layout, &trial);
    *choice = (auto_choice){0};
    return choose(&placed, (step_source){.of_program = &trial}, choice);
}

/* ---- the run ---- */

static tally_status adopt_flags(tally_run *run, const char *flags)
{
    tally_run changed = {0};
    tally_status status = auto_try_flags(run, flags, &changed);
    json_auto_t *options = status ? NULL : tally_config_json(changed.options);

    tally_config_close(&changed);
    TALLY_TRY(status);
    if (!options) return TALLY_FAIL(MEMORY, "no memory for the options");
    return auto_adopt(run, options);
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
    return auto_adopt(run, json_object_get(description, "options"));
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
