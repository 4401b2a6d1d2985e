/* conditions.c — all that --strategy auto knows about a job. */

#include "run/auto/conditions.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/status.h"
#include "comm/subset.h"
#include "parallel/partition/shards.h"
#include "run/auto/hosts.h"
#include "run/auto/options.h"
#include "run/auto/timing.h"
#include "run/config/precedence.h"
#include "run/internals.h"
#include "run/plan/plan.h"
#include "run/plan/scaling.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

bool auto_suits_fewer_hosts(const tally_run *request)
{
    const tally_config *o = request->options;

    if (o->steps && o->accumulate && !o->global_batch &&
        tally_config_says(request, "accumulate"))
        return false;
    return o->pipeline == 1 && !o->groups && !o->ranks && !o->guard && !o->balance &&
           strcmp(o->batch_shares, "none") == 0 &&
           !tally_spec_provides(&tally_shards_family, o->shards, "owned_samples") &&
           tally_config_is_default("attack", o->attack);
}

/* The replicas of a pipeline stage are consecutive ranks. */
auto_conditions auto_conditions_of(const tally_run *request, const tally_run *run)
{
    const tally_network all = tally_network_of(run->comm);
    const int stages = (int)run->options->pipeline;

    return (auto_conditions){
        .request = request,
        .facts = run_internals_of(run) ? &run_internals_of(run)->facts : NULL,
        .job.network = tally_network_block(&all, stages),
        .comm = stages == 1 && run->comm->topology ? run->comm : NULL,
        .may_drop_hosts =
            auto_allows_fewer_hosts(run) && auto_suits_fewer_hosts(request) &&
            !tally_provides(&run->comm->ops->about, NULL, "virtual_ranks")};
}

bool auto_has_fixed_length(const auto_conditions *c)
{
    return !c->facts || !((const settings *)c->request->config)->request.is_command ||
           c->request->options->steps || tally_config_says(c->request, "epochs");
}

int auto_count_hosts(const auto_conditions *c)
{
    return c->job.network.nodes > 1 ? c->job.network.nodes : c->job.network.ranks;
}

const char *auto_host_word(const auto_conditions *c)
{
    return c->job.network.nodes > 1 ? "host" : "rank";
}

tally_network auto_network_on(const auto_conditions *c, int hosts)
{
    const int all = auto_count_hosts(c);
    tally_network net = c->job.network;

    if (hosts == all) return net;
    net.ranks = c->comm ? subset_count_ranks(c->comm, hosts) : net.ranks / all * hosts;
    net.sites = (int)ceil((double)net.sites * hosts / all);
    if (net.nodes > 1) net.nodes = hosts;
    return net;
}

tally_status auto_options_on(const auto_conditions *c, int hosts, const char *flags,
                             tally_run *plan)
{
    if (!c->facts) return plan_compute(c->request, NULL, flags, plan);
    const tally_network net = auto_network_on(c, hosts);
    plan_facts facts = *c->facts;

    if (c->request->options->pipeline == 1) {
        facts.ranks = facts.workers = net.ranks;
        facts.hosts = net.nodes;
    }
    return plan_compute(c->request, &facts, flags, plan);
}

/* ---- the methods ---- */

static const tally_exchange_ops *exchange_of(const tally_config *o)
{
    return (const void *)tally_spec_member(&tally_exchange_family, o->exchange);
}

static bool may_set_optimizer(const auto_conditions *c, const tally_run *exact)
{
    return auto_derives_recipe(exact) && !tally_config_says(c->request, "rule") &&
           !tally_config_says(c->request, "rate");
}

/* The expected steps of local methods are those on IID data. */
static bool is_candidate(const auto_conditions *c, const tally_run *exact,
                         const auto_method *m)
{
    const bool updates_rows = c->timings.load.updates_rows;

    if (updates_rows ? !m->sends_rows : m == &auto_methods[AUTO_ROW_SERVER])
        return false;
    if (m == &auto_methods[AUTO_ROW_SERVER] && exact->options->reproducible)
        return false;
    if (c->job.network.nodes == 1 && !m->suits_one_host) return false;
    if (m->is_local || m->sets_signum)
        if (tally_spec_provides(&tally_shards_family, exact->options->shards,
                                "owned_samples"))
            return false;
    if (!m->sets_muon && !m->sets_signum) return true;
    const plan_job j = plan_job_of(exact, c->facts);

    return may_set_optimizer(c, exact) &&
           (m->sets_signum ||
            (scaling_suits_muon(&j) && c->timings.load.matrix_flops > 0));
}

/* The vote is for an optimizer that sends signs anyway. */
static bool suits_optimizer(const tally_config *o)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);

    return exchange_of(o)->form != TALLY_BITS || (rule->takes_bits && rule->propose);
}

/* The choice will give a round length, with which the recipe keeps the density of the messages. */
static double assess(const auto_conditions *c, const tally_run *exact, size_t method,
                     const tally_comm *clock)
{
    const auto_method *m = &auto_methods[method];
    char flags[AUTO_FLAGS_MAX];
    double seconds = 0;
    tally_run plan;

    if (!is_candidate(c, exact, m)) return (double)INFINITY;
    snprintf(flags, sizeof flags, "%s%s", m->flags,
             m->is_local && method != AUTO_SERVER ? " --mix.every 8" : "");
    bool is_usable = !auto_options_on(c, auto_count_hosts(c), flags, &plan) &&
                     auto_keeps_options(exact, &plan, m->sets_muon || m->sets_signum) &&
                     suits_optimizer(plan.options);

    if (is_usable && clock &&
        !tally_provides(&exchange_of(plan.options)->about, NULL, "exact_mean"))
        is_usable = !timing_of_exchange(clock, plan.options->exchange,
                                        plan.options->codec, &seconds);
    tally_config_close(&plan);
    tally_error_clear();
    return is_usable ? seconds * (double)c->timings.load.sizes.weights
                     : (double)INFINITY;
}

static tally_status assess_batches(auto_conditions *c)
{
    if (auto_has_fixed_length(c) || c->request->options->pipeline > 1 ||
        !auto_batch_is_open(c->request))
        return TALLY_OK;
    plan_facts facts = *c->facts;
    tally_run one;

    facts.ranks = facts.workers = facts.hosts = 1;
    const tally_status status =
        plan_compute(c->request, &facts, auto_methods[AUTO_EXACT].flags, &one);

    if (!status) {
        const plan_job j = plan_job_of(&one, &facts);

        c->samples = (double)one.options->epochs * (facts.rows - facts.held_out);
        if (scaling_applies(&j) && !tally_config_says(c->request, "rate"))
            c->max_batch =
                scaling_max_batch(&j, (double)one.options->epochs * facts.rows);
    }
    tally_config_close(&one);
    return status;
}

tally_status auto_assess_methods(auto_conditions *c, const tally_comm *clock)
{
    enum { GATHER_PASSES = 3 }; /* of an uncompressed gather on one rank */

    auto_timings *t = &c->timings;
    tally_run exact;

    if (assess_batches(c)) tally_error_clear(); /* the options need several ranks */
    if (clock) {
        if (c->facts) TALLY_TRY(timing_of_flop(clock, &t->flop));
        TALLY_TRY(timing_of_exchange(clock, "gather", "fp32", &t->pass));
        t->pass *= (double)t->load.sizes.weights / GATHER_PASSES;
    }
    const tally_status status =
        auto_options_on(c, auto_count_hosts(c), auto_methods[AUTO_EXACT].flags, &exact);

    for (size_t k = AUTO_EXACT + 1; k < AUTO_METHODS && !status; k++)
        if (auto_is_own_method(c, k)) t->work[k] = assess(c, &exact, k, clock);
    tally_config_close(&exact);
    return status;
}
