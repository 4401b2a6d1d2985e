/* measurement.c — gives the cost model (plan/cost) the conditions of a run, and their timings. */

#include "run/auto/measurement.h"

#include "base/declaration.h"
#include "plan/method/auto_options.h"
#include "run/auto/timing.h"
#include "run/auto/workload.h"
#include "run/config/config.h"
#include "run/internals.h"
#include "train/trainer.h"

#include <math.h>
#include <string.h>

/* The replicas of a pipeline stage are consecutive ranks. */
auto_conditions auto_conditions_of(const settings *request, const tally_run *run)
{
    const tally_network all = tally_network_of(run->comm);
    const int stages = (int)run->options->pipeline;

    return (auto_conditions){
        .request = request,
        .facts = run_internals_of(run) ? &run_internals_of(run)->facts : NULL,
        .job.network = tally_network_block(&all, stages),
        .job.is_modeled = sim_counts_flops(run->comm),
        .rates = workload_rates(run),
        .comm = stages == 1 && run->comm->topology ? run->comm : NULL,
        .base = auto_is_async(request) ? AUTO_SERVER : AUTO_EXACT,
        .may_drop_hosts =
            run_settings(run)->job.allows_fewer_hosts &&
            auto_suits_fewer_hosts(request) &&
            !tally_provides(&run->comm->ops->about, NULL, "virtual_ranks")};
}

static tally_status time_passes(auto_conditions *c, const tally_comm *clock)
{
    auto_timings *t = &c->timings;

    if (c->facts) TALLY_TRY(timing_of_flop(clock, c->rates, &t->flop));
    TALLY_TRY(timing_of_update(clock, c->rates, t->load.sizes.weights, &t->update));
    return timing_of_pass(clock, c->rates, t->load.sizes.weights, &t->pass);
}

static size_t method_of(const tally_config *o)
{
    return tally_trainer_spec_has(o->trainer, TALLY_HAS_CONSISTENCY) ? AUTO_SERVER
                                                                     : AUTO_EXACT;
}

static tally_status time_method(auto_conditions *c, const tally_config *o,
                                size_t method, const tally_comm *clock)
{
    auto_timings *t = &c->timings;

    return timing_of_compression(clock, c->rates, o, t->load.sizes.weights,
                                 &t->work[method], &t->serve[method]);
}

static tally_status ask_program(auto_conditions *c, const tally_config *, size_t method,
                                const tally_comm *)
{
    const plan_candidate options = auto_typical_candidate(c, method);
    char flags[CANDIDATE_FLAGS_MAX];

    candidate_print(&options, flags);
    const double seconds = c->program.timer(c->program.context, flags);

    c->timings.work[method] = seconds >= 0 ? seconds : (double)INFINITY;
    return TALLY_OK;
}

tally_status auto_time_methods(auto_conditions *c, const tally_comm *clock)
{
    if (clock) TALLY_TRY(time_passes(c, clock));
    if (!c->program.timer) return auto_assess_methods(c, time_method, clock);
    c->timings.gpu = c->program.gpu;
    TALLY_TRY(ask_program(c, NULL, c->base, clock));
    return auto_assess_methods(c, ask_program, clock);
}

tally_status auto_time_given(auto_conditions *c, const tally_config *o,
                             const tally_comm *clock)
{
    TALLY_TRY(time_passes(c, clock));
    return time_method(c, o, method_of(o), clock);
}

auto_plan auto_predict_given(auto_conditions c, const tally_config *o,
                             const tally_comm *clock)
{
    auto_plan plan = {method_of(o), auto_count_hosts(&c), .seconds = (double)INFINITY};

    if (!clock || !auto_time_given(&c, o, clock)) auto_predict(&c, o, &plan);
    return plan;
}

/* The simulator sends the messages, so they are free here.  Options without a cost have only their update. */
sim_charges auto_charges(const tally_run *run)
{
    const tally_config *o = run->options;
    const double speed = sim_speed_of(run->comm), memory = workload_rates(run).memory;

    if (!(memory > 0) || isinf(memory)) return (sim_charges){0};
    if (!tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE) ||
        tally_provides(&run->trainer->about, NULL, "layer_stages"))
        return (sim_charges){.messages = true};
    auto_conditions c = auto_conditions_of(run->config, run);
    workload *w = &c.timings.load;
    step_cost cost = {0};

    *w = workload_of_model(run);
    if (workload_add_update(w, run, c.rates) || auto_time_given(&c, o, run->comm))
        tally_error_clear();
    cost_job job = auto_cost_job(&c, o, method_of(o), c.job.network);

    job.network.protocol = TALLY_PROTOCOL_RDMA;
    if (job.network.ranks > 1 && plan_step_cost(job, &cost)) tally_error_clear();
    memset(job.network.link, 0, sizeof job.network.link);
    const double update = workload_step_of(w, o);
    const double muon = auto_orthogonalization_seconds(w, w->per_flop, &job, false);

    if (!tally_provides(&run->trainer->about, NULL, "server_ranks"))
        return (sim_charges){true, speed * (update + muon), speed * cost.work};
    return (sim_charges){true, speed * update, speed * (job.work + muon),
                         speed * (job.network.ranks > 1 ? cost.service : update)};
}
