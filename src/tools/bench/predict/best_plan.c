/* best_plan.c — what --strategy auto or async would choose on the ranks of `tally bench predict`. */

#include "base/digits.h"
#include "base/status.h"
#include "base/text.h"
#include "run/auto/options.h"
#include "run/auto/search.h"
#include "run/config/config.h"
#include "run/config/precedence.h"
#include "tools/bench/predict/predict.h"
#include "train/trainer.h"

#include <math.h>

static auto_conditions conditions_on(const bench_predictor *b, int ranks)
{
    const bench_plan *p = &b->plan;
    const tally_run *request = &b->job->request;
    auto_conditions c = {.request = request,
                         .facts = p->facts,
                         .job = p->job,
                         .may_drop_hosts = auto_suits_fewer_hosts(request),
                         .timings.load = p->work};
    const double batches = fmax((double)p->run.options->accumulate, 1);

    c.job.network = bench_network_of(&b->cluster, ranks);
    /* A given compute time may be that of another batch size than the measured run's. */
    workload_scale(&c.timings.load,
                   p->compute / (1 + p->orthogonalization) /
                       workload_step(&p->work, p->batch / batches, batches));
    return c;
}

static tally_status choose(const bench_predictor *b, int ranks, auto_choice *choice)
{
    auto_conditions c = conditions_on(b, ranks);

    if (auto_is_async(c.request)) c.base = AUTO_SERVER;
    TALLY_TRY(auto_assess_methods(&c, b->plan.clock));
    const auto_plan plan = auto_best_plan(&c);

    if (isfinite(plan.cost)) auto_explain(&c, &plan, choice);
    return TALLY_OK;
}

static bool searches(const bench_predictor *b, int ranks)
{
    __attribute__((cleanup(tally_config_close))) tally_run planned = {0};
    const auto_conditions c = conditions_on(b, ranks);
    char fixed[AUTO_FLAGS_MAX];

    if (auto_is_async(c.request))
        return ranks > 1 && !c.request->options->reproducible &&
               !auto_options_on(&c, auto_count_hosts(&c), NULL, &planned) &&
               auto_knows_server(&planned);
    return (auto_is_requested(c.request) ||
            !tally_config_says(c.request, "strategy")) &&
           !auto_fixed_flags(c.request, fixed, sizeof fixed);
}

static tally_status note_time(bench_predictor *b, int ranks)
{
    __attribute__((cleanup(tally_config_close))) tally_run planned = {0};
    const auto_conditions c = conditions_on(b, ranks);

    TALLY_TRY(auto_options_on(&c, auto_count_hosts(&c), NULL, &planned));
    if (!tally_trainer_spec_has(planned.options->trainer, TALLY_STEPS_BY_RULE))
        return TALLY_OK;
    const auto_plan plan = auto_predict_given(c, planned.options, b->plan.clock);
    const plan_mode *mode = &((const settings *)planned.config)->mode;

    if (isfinite(plan.seconds))
        json_array_append_new(
            b->notes,
            json_sprintf(
                "%d rank%s: with the given options, %s%.0f steps should end in %s s",
                ranks, tally_text_plural((uint64_t)ranks),
                mode->has_epoch_limit ? "the limit of " : "", plan.steps,
                TALLY_DIGITS(plan.seconds, 3)));
    return TALLY_OK;
}

void bench_note_best_plan(bench_predictor *b, int ranks)
{
    auto_choice choice = {0};

    if (!b->plan.facts) return;
    if (searches(b, ranks) ? choose(b, ranks, &choice) : note_time(b, ranks))
        tally_error_clear();
    if (!choice.flags[0]) return;
    json_array_append_new(b->plans, json_pack("{s:i s:o}", "ranks", ranks, "auto",
                                              auto_choice_json(&choice)));
    json_array_append_new(
        b->notes,
        auto_is_async(&b->job->request)
            ? json_sprintf(
                  "%d ranks: the run would choose %s and end in %s s, because %s",
                  ranks, choice.flags, TALLY_DIGITS(choice.expected_seconds, 3),
                  choice.reason)
            : json_sprintf("%d rank%s: --strategy auto would choose %s, because %s",
                           ranks, tally_text_plural((uint64_t)ranks), choice.flags,
                           choice.reason));
}
