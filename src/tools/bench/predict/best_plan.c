/* best_plan.c — the notes of `tally bench predict` on what --strategy auto or async would choose. */

#include "base/digits.h"
#include "base/text.h"
#include "plan/method/auto_options.h"
#include "plan/request/settings.h"
#include "run/auto/measurement.h"
#include "tools/bench/predict/predict.h"
#include "tools/bench/predict/search.h"
#include "train/trainer.h"

#include <math.h>
#include <stdarg.h>

void bench_note(bench_predictor *b, const bench_cluster *c, int ranks,
                const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    json_auto_t *text = json_vsprintf(format, arguments);

    va_end(arguments);
    if (!text) return;
    json_array_append_new(b->notes,
                          json_sprintf("%d rank%s%s%s: %s", ranks,
                                       tally_text_plural((uint64_t)ranks),
                                       c->name ? " at " : "", c->name ? c->name : "",
                                       json_string_value(text)));
}

static bool leaves_method_open(const settings *request)
{
    char fixed[AUTO_FLAGS_MAX];

    return !tally_settings_given(request, "strategy") &&
           !auto_fixed_flags(request, fixed, sizeof fixed);
}

static tally_status note_time(bench_predictor *b, const bench_cluster *cluster,
                              const auto_conditions *c)
{
    SCOPED_SETTINGS planned = {0};

    TALLY_TRY(auto_options_on(c, auto_count_hosts(c), NULL, &planned));
    if (!tally_trainer_spec_has(planned.resolved->trainer, TALLY_STEPS_BY_RULE))
        return TALLY_OK;
    const auto_plan plan = auto_predict_given(*c, planned.resolved, b->plan.clock);

    if (isfinite(plan.seconds))
        bench_note(b, cluster, c->job.network.ranks,
                   "with the given options, %s%.0f steps should end in %s s",
                   planned.has_epoch_limit ? "the limit of " : "", plan.steps,
                   TALLY_DIGITS(plan.seconds, 3));
    return TALLY_OK;
}

void bench_note_best_plan(bench_predictor *b, const bench_cluster *cluster, int ranks)
{
    auto_choice choice = {0};
    const settings *request = &b->job->strategies.request;
    plan_facts facts;
    const bench_plan plan = bench_with_samples(b->plan, request, ranks, &facts);
    auto_conditions c =
        bench_conditions(&plan, request, bench_network_of(cluster, ranks));

    if (leaves_method_open(c.request) || bench_searches(&c)
            ? bench_search(&c, &plan, &choice)
            : note_time(b, cluster, &c))
        tally_error_clear();
    if (!choice.flags[0]) return;
    json_array_append_new(b->plans,
                          json_pack("{s:i s:o s:s*}", "ranks", ranks, "auto",
                                    auto_choice_json(&choice), "link", cluster->name));
    if (auto_is_async(c.request))
        bench_note(b, cluster, ranks,
                   "the run would choose %s and end in %s s, because %s", choice.flags,
                   TALLY_DIGITS(choice.expected_seconds, 3), choice.reason);
    else
        bench_note(b, cluster, ranks, "--strategy auto would choose %s, because %s",
                   choice.flags, choice.reason);
}
