/* best_plan.c — what --strategy auto or async would choose on the ranks of `tally bench predict`. */

#include "base/digits.h"
#include "base/status.h"
#include "base/text.h"
#include "plan/method/auto_options.h"
#include "plan/request/settings.h"
#include "run/auto/measurement.h"
#include "tools/bench/predict/predict.h"
#include "tools/bench/predict/search.h"
#include "train/trainer.h"

#include <math.h>

static auto_conditions conditions_on(const bench_predictor *b, int ranks)
{
    return bench_conditions(&b->plan, &b->job->strategies.request,
                            bench_network_of(&b->cluster, ranks));
}

static bool leaves_method_open(const settings *request)
{
    char fixed[AUTO_FLAGS_MAX];

    return !tally_settings_given(request, "strategy") &&
           !auto_fixed_flags(request, fixed, sizeof fixed);
}

static tally_status note_time(bench_predictor *b, int ranks)
{
    SCOPED_SETTINGS planned = {0};
    const auto_conditions c = conditions_on(b, ranks);

    TALLY_TRY(auto_options_on(&c, auto_count_hosts(&c), NULL, &planned));
    if (!tally_trainer_spec_has(planned.resolved->trainer, TALLY_STEPS_BY_RULE))
        return TALLY_OK;
    const auto_plan plan = auto_predict_given(c, planned.resolved, b->plan.clock);

    if (isfinite(plan.seconds))
        json_array_append_new(
            b->notes,
            json_sprintf(
                "%d rank%s: with the given options, %s%.0f steps should end in %s s",
                ranks, tally_text_plural((uint64_t)ranks),
                planned.has_epoch_limit ? "the limit of " : "", plan.steps,
                TALLY_DIGITS(plan.seconds, 3)));
    return TALLY_OK;
}

void bench_note_best_plan(bench_predictor *b, int ranks)
{
    auto_choice choice = {0};

    if (!b->plan.facts) return;
    auto_conditions c = conditions_on(b, ranks);

    if (leaves_method_open(c.request) || bench_searches(&c)
            ? bench_search(&c, &b->plan, &choice)
            : note_time(b, ranks))
        tally_error_clear();
    if (!choice.flags[0]) return;
    json_array_append_new(b->plans, json_pack("{s:i s:o}", "ranks", ranks, "auto",
                                              auto_choice_json(&choice)));
    json_array_append_new(
        b->notes,
        auto_is_async(&b->job->strategies.request)
            ? json_sprintf(
                  "%d ranks: the run would choose %s and end in %s s, because %s",
                  ranks, choice.flags, TALLY_DIGITS(choice.expected_seconds, 3),
                  choice.reason)
            : json_sprintf("%d rank%s: --strategy auto would choose %s, because %s",
                           ranks, tally_text_plural((uint64_t)ranks), choice.flags,
                           choice.reason));
}
