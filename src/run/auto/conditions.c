/* conditions.c — all that --strategy auto knows about a job. */

#include "run/auto/conditions.h"

#include "base/declaration.h"
#include "base/option.h"
#include "base/status.h"
#include "base/text.h"
#include "comm/subset.h"
#include "comm/transport/sim/sim.h"
#include "parallel/attack/attack.h"
#include "parallel/partition/shards.h"
#include "plan/method/auto_options.h"
#include "plan/plan.h"
#include "plan/recipe/scaling.h"
#include "plan/request/settings.h"
#include "run/auto/hosts.h"
#include "run/auto/timing.h"
#include "run/config/config.h"
#include "run/internals.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

bool auto_suits_fewer_hosts(const tally_run *request)
{
    const tally_config *o = request->options;
    const void *attack = tally_spec_member(&tally_attack_family, o->attack);

    if (o->steps && o->accumulate && !o->global_batch &&
        tally_config_says(request, "accumulate"))
        return false;
    return o->pipeline == 1 && !o->groups && !o->ranks && !o->guard && !o->balance &&
           strcmp(o->batch_shares, "none") == 0 &&
           !tally_spec_provides(&tally_shards_family, o->shards, "owned_samples") &&
           (!attack || tally_attack_only_delays(attack));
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
        .job.is_modeled = sim_counts_flops(run->comm),
        .rates = workload_rates(run),
        .comm = stages == 1 && run->comm->topology ? run->comm : NULL,
        .base = auto_is_async(request->config) ? AUTO_SERVER : AUTO_EXACT,
        .may_drop_hosts =
            auto_allows_fewer_hosts(run) && auto_suits_fewer_hosts(request) &&
            !tally_provides(&run->comm->ops->about, NULL, "virtual_ranks")};
}

/* --balance in either sense, or given shares, are the user's answer to unequal speeds. */
bool auto_may_follow_timings(const auto_conditions *c)
{
    const tally_config *o = c->request->options;

    return !c->request->objective && o->pipeline == 1 && c->job.network.nodes > 1 &&
           !tally_config_says(c->request, "balance") &&
           strcmp(o->batch_shares, "none") == 0 &&
           !(c->comm && tally_provides(&c->comm->ops->about, NULL, "virtual_ranks"));
}

bool auto_has_fixed_length(const auto_conditions *c)
{
    return !c->facts || c->request->objective || c->request->options->steps ||
           tally_config_says(c->request, "epochs");
}

int auto_count_hosts(const auto_conditions *c)
{
    return c->job.network.nodes > 1 ? c->job.network.nodes : c->job.network.ranks;
}

const char *auto_host_word(int nodes)
{
    return nodes > 1 ? "host" : "rank";
}

tally_network auto_network_on(const auto_conditions *c, int hosts)
{
    const int all = auto_count_hosts(c);
    tally_network net = c->job.network;

    if (hosts == all) return net;
    net.ranks = c->comm ? subset_count_ranks(c->comm, hosts) : net.ranks / all * hosts;
    net.sites = (int)ceil((double)net.sites * hosts / all);
    if (net.nodes > 1) net.nodes = hosts;
    return hosts == 1 || hosts <= net.slow.first ? tally_network_healthy(&net) : net;
}

tally_status auto_options_on(const auto_conditions *c, int hosts, const char *flags,
                             tally_run *plan)
{
    if (!c->facts) return run_plan_compute(c->request, NULL, flags, plan);
    const tally_network net = auto_network_on(c, hosts);
    plan_facts facts = *c->facts;

    if (c->request->options->pipeline == 1) {
        facts.ranks = facts.workers = net.ranks;
        facts.hosts = net.nodes;
    }
    return run_plan_compute(c->request, &facts, flags, plan);
}

/* ---- the methods ---- */

/* The flags of --strategy auto name the trainer, so that they start no second search. */
size_t auto_method_flags(const auto_conditions *c, size_t method,
                         char flags[AUTO_FLAGS_MAX])
{
    const char *server =
        c->base == AUTO_SERVER ? "--strategy async" : "--trainer server";

    return (size_t)snprintf(flags, AUTO_FLAGS_MAX, "%s%s",
                            method >= AUTO_SERVER ? server : "",
                            auto_methods[method].flags);
}

static bool has(const tally_run *plan, const char *word)
{
    return tally_selection_has(&((const settings *)plan->config)->selection, word);
}

/* A worker's own Adam needs batches that represent the data.  Local steps learn too little on tables,
 * and in the short cycles of sparse data. */
static bool suits_local_steps(const tally_run *base)
{
    return tally_options_find(
               tally_spec_member(&tally_rule_family, base->options->rule), "beta2") &&
           !has(base, "whole_vector_update") && !has(base, "sign_updates") &&
           !has(base, "tabular") &&
           !((const settings *)base->config)->has_epoch_limit &&
           !has(base, "class_weights") && !has(base, "pretrained_weights");
}

/* A learning rate that was given to --strategy auto is meant for synchronous steps. */
static bool suits_server(const auto_conditions *c, const tally_run *base, size_t method)
{
    const auto_method *m = &auto_methods[method];
    const bool gives_consistency = tally_config_says(c->request, "consistency");

    if (method > AUTO_SERVER && m->is_local &&
        (gives_consistency || !suits_local_steps(base)))
        return false;
    if (c->base == AUTO_SERVER)
        return !m->sets_codec || !tally_config_says(c->request, "codec");
    return auto_may_follow_timings(c) && !c->timings.load.updates_rows &&
           !gives_consistency &&
           !tally_settings_winner(c->request->config, "trainer") &&
           (method == AUTO_FIXED_SERVER || !tally_config_says(c->request, "rate"));
}

/* The expected steps of local methods are those on IID data. */
static bool is_candidate(const auto_conditions *c, const tally_run *exact,
                         size_t method)
{
    const auto_method *m = &auto_methods[method];
    const bool serves_rows = method >= AUTO_ROW_SERVER && !auto_has_servers(method);

    if (method <= c->base) return method == c->base;
    if (c->timings.load.updates_rows ? !m->sends_rows : serves_rows) return false;
    if (serves_rows && (exact->options->reproducible || exact->options->balance))
        return false;
    if (c->job.network.nodes == 1 && !m->suits_one_host) return false;
    if ((m->is_local || m->sends_signs ||
         (auto_has_servers(method) && c->base != AUTO_SERVER)) &&
        has(exact, "owned_samples"))
        return false;
    if (auto_has_servers(method)) return suits_server(c, exact, method);
    if (!m->sets_muon && !m->sends_signs) return true;
    const recipe r = recipe_of(exact->config, c->facts);

    return auto_derives_recipe(exact->config) &&
           !tally_config_says(c->request, "rule") &&
           !tally_config_says(c->request, "rate") &&
           (!m->sets_muon ||
            (scaling_suits_muon(&r) && c->timings.load.matrix_flops > 0));
}

/* The vote is for an optimizer that sends signs anyway. */
static bool suits_optimizer(const tally_config *o)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);
    const tally_exchange_ops *exchange =
        (const void *)tally_spec_member(&tally_exchange_family, o->exchange);

    return exchange->form != TALLY_BITS || (rule->takes_bits && rule->propose);
}

/* The choice will give a round length, with which the recipe keeps the density of the messages. */
static void assess(auto_conditions *c, const tally_run *exact, size_t method,
                   const tally_comm *clock)
{
    const auto_method *m = &auto_methods[method];
    const bool sets_optimizer = m->sets_muon || m->sends_signs || method >= AUTO_SERVER;
    auto_timings *t = &c->timings;
    char flags[AUTO_FLAGS_MAX];
    tally_run plan = {0};
    size_t used = auto_method_flags(c, method, flags);

    if (m->is_local && !auto_has_servers(method))
        tally_text_append(flags, sizeof flags, &used, " --mix.every 8");
    if (!is_candidate(c, exact, method) ||
        auto_options_on(c, auto_count_hosts(c), flags, &plan) ||
        !auto_keeps_options(exact->config, plan.config, sets_optimizer) ||
        !(m->sends_signs || suits_optimizer(plan.options)) ||
        (clock &&
         timing_of_compression(clock, c->rates, plan.options, t->load.sizes.weights,
                               &t->work[method], &t->serve[method])))
        t->work[method] = (double)INFINITY;
    tally_config_close(&plan);
    tally_error_clear();
}

/* Dedicated servers need ranks without data of their own.  If every rank
 * serves, none may be lost. */
static void assess_servers(auto_conditions *c, const tally_run *base)
{
    const settings *s = c->request->config;
    const tally_choice *trainer = tally_selection_option(&s->selection, "trainer");
    const tally_attack_ops *attack =
        (const void *)tally_selection_option(&s->selection, "attack")->member;

    if (!c->facts || c->job.network.nodes == 1 || has(base, "sharded_table") ||
        has(base, "whole_vector_update") || has(base, "owned_samples") ||
        (attack && !attack->delay) ||
        (c->base == AUTO_SERVER && (tally_settings_key(s, trainer, "servers").at ||
                                    tally_settings_key(s, trainer, "computes").at)))
        return;
    c->may_dedicate = true;
    c->may_colocate = !c->facts->survives && !tally_config_says(c->request, "patience");
}

static tally_status assess_batches(auto_conditions *c, const char *flags)
{
    if (auto_has_fixed_length(c) || c->request->options->pipeline > 1 ||
        !auto_batch_is_open(c->request->config))
        return TALLY_OK;
    plan_facts facts = *c->facts;
    tally_run one;

    facts.ranks = facts.workers = facts.hosts = 1;
    const tally_status status = run_plan_compute(c->request, &facts, flags, &one);

    if (!status) {
        const recipe r = recipe_of(one.config, &facts);

        c->samples = (double)one.options->epochs * (facts.rows - facts.held_out);
        if (scaling_applies(&r) && !tally_config_says(c->request, "rate")) {
            const double samples = (double)one.options->epochs * facts.rows;

            c->max_batch = scaling_max_batch(&r, samples);
            c->critical_batch = scaling_critical_batch(&r, samples);
        }
    }
    tally_config_close(&one);
    return status;
}

tally_status auto_time_passes(auto_conditions *c, const tally_comm *clock)
{
    auto_timings *t = &c->timings;

    if (c->facts) TALLY_TRY(timing_of_flop(clock, c->rates, &t->flop));
    TALLY_TRY(timing_of_update(clock, c->rates, t->load.sizes.weights, &t->update));
    return timing_of_pass(clock, c->rates, t->load.sizes.weights, &t->pass);
}

tally_status auto_assess_methods(auto_conditions *c, const tally_comm *clock)
{
    char flags[AUTO_FLAGS_MAX];
    tally_run exact;

    auto_method_flags(c, c->base, flags);
    if (assess_batches(c, flags))
        tally_error_clear(); /* the options need several ranks */
    if (clock) TALLY_TRY(auto_time_passes(c, clock));
    const tally_status status = auto_options_on(c, auto_count_hosts(c), flags, &exact);

    for (size_t k = AUTO_EXACT + 1; k < AUTO_METHODS && !status; k++)
        if (auto_is_own_method(c, k)) assess(c, &exact, k, clock);
    if (!status) assess_servers(c, &exact);
    tally_config_close(&exact);
    return status;
}
