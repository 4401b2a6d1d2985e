/* search.c — the plan and the search of tally train, on the ranks of a prediction. */

#include "tools/bench/predict/search.h"

#include "plan/method/auto_options.h"
#include "run/auto/measurement.h"

#include <math.h>

auto_conditions bench_conditions(const bench_plan *p, const settings *request,
                                 tally_network network)
{
    auto_conditions c = {.request = request,
                         .facts = p->facts,
                         .job = p->job,
                         .base = auto_is_async(request) ? AUTO_SERVER : AUTO_EXACT,
                         .may_drop_hosts = auto_suits_fewer_hosts(request),
                         .rates = bench_assumed_rates(p),
                         .timings.load = p->work};
    const double batches = fmax((double)p->run.options->accumulate, 1);

    c.job.network = network;
    if (tally_settings_given(request, "epochs") && !request->resolved->steps)
        c.samples = (double)request->resolved->epochs *
                    p->work.rows; /* lets the search skip few hosts */
    /* A given compute time may be that of another batch size than the measured run's. */
    workload_scale(&c.timings.load,
                   p->compute / (1 + p->orthogonalization) /
                       workload_step(&p->work, p->batch / batches, batches));
    return c;
}

bool bench_searches(const auto_conditions *c)
{
    SCOPED_SETTINGS planned = {0};
    char fixed[AUTO_FLAGS_MAX];

    if (auto_is_async(c->request))
        return c->job.network.ranks > 1 && !c->request->resolved->reproducible &&
               !auto_options_on(c, auto_count_hosts(c), NULL, &planned) &&
               auto_knows_server(&planned);
    return auto_is_requested(c->request) &&
           !auto_fixed_flags(c->request, fixed, sizeof fixed);
}

/* With new timings for each number of hosts, their noise would change the choice from row to row. */
static void keep_first_timings(auto_timings *t, auto_timings *first)
{
    if (!(first->pass > 0)) *first = *t;
    t->flop = first->flop;
    t->pass = first->pass;
    t->update = first->update;
    for (size_t k = 0; k < AUTO_METHODS; k++) {
        if (isinf(t->work[k]) || isinf(first->work[k])) continue;
        t->work[k] = first->work[k];
        t->serve[k] = first->serve[k];
    }
}

tally_status bench_search(auto_conditions *c, const bench_plan *p, auto_choice *choice)
{
    TALLY_TRY(auto_time_methods(c, p->clock));
    if (p->first_timings) keep_first_timings(&c->timings, p->first_timings);
    const auto_plan plan = auto_best_plan(c);

    if (isfinite(plan.cost)) auto_explain(c, &plan, choice);
    c->job.work = c->timings.work[plan.method];
    c->job.serve = c->timings.serve[plan.method];
    return TALLY_OK;
}

tally_status bench_plan_run(auto_conditions *c, const bench_plan *p,
                            auto_choice *choice, settings *plan)
{
    *choice = (auto_choice){0};
    *plan = (settings){0};
    if (bench_searches(c)) TALLY_TRY(bench_search(c, p, choice));
    if (choice->flags[0] && !auto_keeps_server_defaults(c, choice))
        return auto_options_on(c,
                               c->job.network.nodes > 1 ? choice->hosts : choice->ranks,
                               &choice->options, plan);
    *choice = (auto_choice){0};
    return auto_options_on(c, auto_count_hosts(c), NULL, plan);
}
