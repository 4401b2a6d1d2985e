/* prediction.c — the methods that --strategy auto chooses from, and their time to a given loss.
 *
 *     time = seconds of a step x steps relative to all-reduce
 *
 *     with local steps: steps = S + D log2 H + (L H + 8 tau) / length of the run, at most 2
 *
 * H: steps per round, tau of them overlapped.  The seconds are those of train/cost.h.
 *
 * A few steps cannot show how fast a method converges.  S, D and L are rounded from runs of an MLP and
 * a GPT: bench/results/auto.md and unequal-hosts.md.  Overlapping more than half of a round slowed the MLP down. */

#include "run/auto/prediction.h"

#include "base/digits.h"
#include "base/option.h"
#include "base/text.h"
#include "run/step_cost.h"

#include <math.h>
#include <stdio.h>

/* clang-format off */
const auto_method auto_methods[AUTO_METHODS] = {
    {"all-reduce", "--strategy allreduce", false, 1},
    {"bf16 gradients", "--strategy allreduce --exchange gather:back=coded --compression bf16",
     false, 1},
    {"the majority vote", "--strategy allreduce --exchange vote", false, 1.1},
    {"PowerSGD", "--strategy powersgd", false, 1.6},
    {"local SGD", "--strategy allreduce --mix streaming:fragments=1,merge=carry",
     true, 1, 0.08, 8},
    {"SparseLoCo", "--strategy sparseloco --compression.k 0.125", true, 1.05, 0.08, 8},
    {"SparseLoCo", "--strategy sparseloco", true, 1, 0.1, 16},
    [AUTO_SERVER] = {"asynchronous local SGD", "--trainer server --consistency local_sgd",
     true, 1.2, 0.02, 8},
};
/* clang-format on */

static const double exact_margin = 1.1; /* by which all-reduce may be slower */
static const double steps_per_overlap = 8;
/* The length of the run is the user's, so a method that needs more steps ends at a higher loss. */
static const double max_steps = 2;

enum { MAX_MIX_SPEC = 512 };

/* ---- one method ---- */

/* Infinite for options without a cost. */
static double step_seconds(const auto_conditions *c, size_t method,
                           const tally_config *options)
{
    cost_job job = c->job;
    step_cost cost;

    job.options = options;
    if (method == AUTO_SERVER) job.compute = c->speeds.asynchronous;
    job.work = c->terms[method].work;
    if (!run_step_cost(job, &cost)) return step_cost_seconds(&cost);
    tally_error_clear();
    return (double)INFINITY;
}

static tally_status set_count(const tally_about *mix, void *options, const char *name,
                              uint64_t count)
{
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long)count);
    return tally_option_set(mix->name, tally_options_find(mix, name), name, options,
                            text);
}

static double server_step_seconds(const auto_conditions *c, uint64_t every)
{
    tally_config options = *c->options[AUTO_SERVER];
    char spec[64];

    snprintf(spec, sizeof spec, "local_sgd:every=%llu", (unsigned long long)every);
    options.consistency = spec;
    return step_seconds(c, AUTO_SERVER, &options);
}

static double local_step_seconds(const auto_conditions *c, size_t method,
                                 uint64_t every, uint64_t overlap)
{
    tally_config options = *c->options[method];
    char spec[MAX_MIX_SPEC];
    const tally_about *mix;
    void *keys;

    if (method == AUTO_SERVER)
        return overlap ? (double)INFINITY : server_step_seconds(c, every);
    if (tally_family_open(&tally_mix_family, options.mix, &mix, &keys))
        return (double)INFINITY;
    const bool failed = set_count(mix, keys, "every", every) ||
                        set_count(mix, keys, "overlap", overlap) ||
                        tally_spec_print(mix, keys, spec, sizeof spec);

    tally_options_close(mix, keys);
    options.mix = spec;
    return failed ? (double)INFINITY : step_seconds(c, method, &options);
}

static auto_plan predict_synchronous(const auto_conditions *c, size_t method)
{
    return (auto_plan){.method = method,
                       .step_seconds = step_seconds(c, method, c->options[method]),
                       .steps = auto_methods[method].steps};
}

static double time_of(auto_plan plan)
{
    return plan.step_seconds * plan.steps;
}

static auto_plan predict_local(const auto_conditions *c, size_t method)
{
    const auto_method *m = &auto_methods[method];
    auto_plan best = {.method = method, .step_seconds = (double)INFINITY, .steps = 1};

    for (unsigned k = 1; 1u << k <= AUTO_MAX_LOCAL_STEPS; k++) {
        const uint64_t every = (uint64_t)1 << k;

        for (uint64_t overlap = 0; overlap <= every / 2;
             overlap += overlap ? overlap : 1) {
            const auto_plan plan = {.method = method,
                                    .every = every,
                                    .overlap = overlap,
                                    .step_seconds =
                                        local_step_seconds(c, method, every, overlap),
                                    .steps = m->steps + m->steps_per_doubling * k +
                                             (m->rounds_lost * (double)every +
                                              steps_per_overlap * (double)overlap) /
                                                 (double)c->steps};

            if (plan.steps <= max_steps && time_of(plan) < time_of(best)) best = plan;
        }
    }
    return best;
}

auto_plan auto_predict(const auto_conditions *c, size_t method)
{
    return auto_methods[method].local ? predict_local(c, method)
                                      : predict_synchronous(c, method);
}

static auto_plan best_synchronous_plan(const auto_conditions *c)
{
    const auto_plan exact = auto_predict(c, AUTO_EXACT);
    auto_plan best = exact;

    for (size_t m = 0; m < AUTO_SERVER; m++) {
        if (!c->terms[m].usable) continue;
        const auto_plan plan = auto_predict(c, m);

        if (time_of(plan) < time_of(best)) best = plan;
    }
    return time_of(exact) <= exact_margin * time_of(best) ? exact : best;
}

auto_plan auto_best_plan(const auto_conditions *c)
{
    auto_plan best = best_synchronous_plan(c);

    if (c->speeds.balanced > 0) {
        auto_conditions balanced = *c;

        balanced.job.compute = c->speeds.balanced;
        auto_plan plan = best_synchronous_plan(&balanced);

        plan.balances = true;
        if (exact_margin * time_of(plan) < time_of(best)) best = plan;
    }
    if (c->speeds.asynchronous > 0 && c->terms[AUTO_SERVER].usable) {
        const auto_plan plan = auto_predict(c, AUTO_SERVER);

        if (exact_margin * time_of(plan) < time_of(best)) best = plan;
    }
    return best;
}

/* ---- in words ---- */

#define MILLISECONDS(seconds) TALLY_DIGITS(1e3 * (seconds), 3)

static void write_flags(const auto_plan *plan, char flags[AUTO_FLAGS_MAX])
{
    const auto_method *method = &auto_methods[plan->method];
    const unsigned long long every = plan->every, overlap = plan->overlap;
    size_t used = 0;

    tally_text_append(flags, AUTO_FLAGS_MAX, &used, "%s", method->flags);
    if (plan->method == AUTO_SERVER)
        tally_text_append(flags, AUTO_FLAGS_MAX, &used, " --consistency.every %llu",
                          every);
    else if (method->local)
        tally_text_append(flags, AUTO_FLAGS_MAX, &used,
                          " --mix.every %llu --mix.overlap %llu", every, overlap);
    if (plan->balances)
        tally_text_append(flags, AUTO_FLAGS_MAX, &used, " --balance true");
}

void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice)
{
    const auto_method *method = &auto_methods[plan->method];
    const tally_link_cost link = tally_network_slowest(&c->job.network);
    char *text = choice->reason;
    const size_t size = sizeof choice->reason;
    size_t used = 0;

    write_flags(plan, choice->flags);
    tally_text_append(text, size, &used,
                      "a step computes for %s ms; at %s Mbit/s and %s ms latency it "
                      "takes %s ms with all-reduce",
                      MILLISECONDS(c->job.compute),
                      link.beta > 0 ? TALLY_DIGITS(8e-6 / link.beta, 3) : "unlimited",
                      MILLISECONDS(link.alpha),
                      MILLISECONDS(auto_predict(c, AUTO_EXACT).step_seconds));
    if (plan->balances || plan->method == AUTO_SERVER)
        tally_text_append(text, size, &used, " on hosts of unequal speed");
    if (plan->method == AUTO_EXACT && plan->balances)
        tally_text_append(text, size, &used,
                          ", and %s ms with batches in proportion to speed",
                          MILLISECONDS(plan->step_seconds));
    else if (plan->method == AUTO_EXACT)
        tally_text_append(text, size, &used,
                          ", which is exact, and no compatible method is expected to "
                          "save more than %.0f %%",
                          100 * (exact_margin - 1));
    else
        tally_text_append(text, size, &used,
                          ", and %s ms with %s%s, which is expected to need %.1f times "
                          "the steps",
                          MILLISECONDS(plan->step_seconds),
                          plan->balances ? "balanced " : "", method->name, plan->steps);
    tally_text_append(text, size, &used, " (measured in %s ms)",
                      MILLISECONDS(choice->seconds));
}
