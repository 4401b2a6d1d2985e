/* conditions.c — all that --strategy auto knows about a job, and the methods that suit it. */

#include "plan/cost/conditions.h"

#include "base/declaration.h"
#include "base/option.h"
#include "comm/subset.h"
#include "parallel/attack/attack.h"
#include "parallel/partition/shards.h"
#include "plan/method/auto_options.h"
#include "plan/plan.h"
#include "plan/recipe/scaling.h"
#include "plan/request/settings.h"

#include <math.h>
#include <string.h>

bool auto_suits_any_ranks(const settings *request)
{
    const tally_config *o = request->resolved;
    const void *attack = tally_spec_member(&tally_attack_family, o->attack);

    return o->pipeline == 1 && !o->groups && !o->ranks && !o->guard && !o->balance &&
           strcmp(o->batch_shares, "none") == 0 &&
           !tally_spec_provides(&tally_shards_family, o->shards, "owned_samples") &&
           (!attack || tally_attack_only_delays(attack));
}

bool auto_suits_fewer_hosts(const settings *request)
{
    const tally_config *o = request->resolved;

    return auto_suits_any_ranks(request) &&
           !(o->steps && o->accumulate && !o->global_batch &&
             tally_settings_given(request, "accumulate"));
}

/* --balance in either sense, or given shares, are the user's answer to unequal speeds. */
bool auto_may_follow_timings(const auto_conditions *c)
{
    const tally_config *o = c->request->resolved;

    return !c->request->job.own_objective && o->pipeline == 1 &&
           c->job.network.nodes > 1 && !tally_settings_given(c->request, "balance") &&
           strcmp(o->batch_shares, "none") == 0 &&
           !(c->comm && tally_provides(&c->comm->ops->about, NULL, "virtual_ranks"));
}

bool auto_has_fixed_length(const auto_conditions *c)
{
    return !c->facts || c->request->job.own_objective || c->request->resolved->steps ||
           tally_settings_given(c->request, "epochs");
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

tally_status auto_options_on(const auto_conditions *c, int hosts,
                             const plan_candidate *candidate, settings *plan)
{
    if (!c->facts) return plan_compute(c->request, NULL, candidate, plan);
    const tally_network net = auto_network_on(c, hosts);
    plan_facts facts = *c->facts;

    if (c->request->resolved->pipeline == 1) {
        facts.ranks = facts.workers = net.ranks;
        facts.hosts = net.nodes;
    }
    return plan_compute(c->request, &facts, candidate, plan);
}

/* ---- the methods ---- */

/* Under --strategy auto it names the trainer, so that it starts no second search. */
plan_candidate auto_candidate(const auto_conditions *c, size_t method)
{
    plan_candidate options = auto_methods[method].options;

    if (method >= AUTO_SERVER && c->base == AUTO_SERVER) options.strategy = "async";
    if (method >= AUTO_SERVER && c->base != AUTO_SERVER) options.trainer = "server";
    return options;
}

plan_candidate auto_typical_candidate(const auto_conditions *c, size_t method)
{
    plan_candidate options = auto_candidate(c, method);

    if (auto_methods[method].is_local && !auto_has_servers(method)) options.every = 8;
    return options;
}

static bool has(const settings *plan, const char *word)
{
    return tally_selection_has(&plan->selection, word);
}

/* A worker's own Adam needs batches that represent the data.  Local steps learn too little on tables,
 * and in the short cycles of sparse data. */
static bool suits_local_steps(const settings *base)
{
    return tally_options_find(
               tally_spec_member(&tally_rule_family, base->resolved->rule), "beta2") &&
           !has(base, "whole_vector_update") && !has(base, "sign_updates") &&
           !has(base, "tabular") && !base->has_epoch_limit &&
           !has(base, "class_weights") && !has(base, "pretrained_weights");
}

/* A learning rate that was given to --strategy auto is meant for synchronous steps. */
static bool suits_server(const auto_conditions *c, const settings *base, size_t method)
{
    const auto_method *m = &auto_methods[method];
    const bool gives_consistency = tally_settings_given(c->request, "consistency");

    if (method > AUTO_SERVER && m->is_local &&
        (gives_consistency || !suits_local_steps(base)))
        return false;
    if (c->base == AUTO_SERVER)
        return !m->options.compression || !tally_settings_given(c->request, "codec");
    return auto_may_follow_timings(c) && !c->timings.load.updates_rows &&
           !gives_consistency && !tally_settings_winner(c->request, "trainer") &&
           (method == AUTO_FIXED_SERVER || !tally_settings_given(c->request, "rate"));
}

/* A program that times the vote scales its signs, and so keeps its optimizer and learning rate. */
static bool is_vote_of_program(const auto_conditions *c, const auto_method *m)
{
    return c->program.timer && m->sends_signs && !m->options.optimizer;
}

/* The expected steps of local methods are those on IID data. */
static bool is_candidate(const auto_conditions *c, settings *exact, size_t method)
{
    const auto_method *m = &auto_methods[method];
    const bool serves_rows = method >= AUTO_ROW_SERVER && !auto_has_servers(method);

    if (method <= c->base) return method == c->base;
    if (c->timings.load.updates_rows ? !m->sends_rows : serves_rows) return false;
    if (serves_rows && (exact->resolved->reproducible || exact->resolved->balance))
        return false;
    if (c->job.network.nodes == 1 && !m->suits_one_host) return false;
    if ((m->is_local || m->sends_signs ||
         (auto_has_servers(method) && c->base != AUTO_SERVER)) &&
        has(exact, "owned_samples"))
        return false;
    if (auto_has_servers(method)) return suits_server(c, exact, method);
    if ((!m->options.optimizer && !m->sends_signs) || is_vote_of_program(c, m))
        return true;
    const recipe r = recipe_of(exact, c->facts);

    return exact->mode != PLAN_FIXED && !tally_settings_given(c->request, "rule") &&
           !tally_settings_given(c->request, "rate") &&
           (!m->options.optimizer ||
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

static bool suits_job(const auto_conditions *c, settings *exact, size_t method,
                      settings *plan)
{
    const auto_method *m = &auto_methods[method];
    const bool sets_optimizer =
        m->options.optimizer || m->sends_signs || method >= AUTO_SERVER;
    const plan_candidate options = auto_typical_candidate(c, method);

    if (!is_candidate(c, exact, method) ||
        auto_options_on(c, auto_count_hosts(c), &options, plan))
        return false;
    if (is_vote_of_program(c, m)) return true;
    return auto_keeps_options(exact, plan, sets_optimizer) &&
           (m->sends_signs || suits_optimizer(plan->resolved));
}

/* Dedicated servers need ranks without data of their own.  If every rank
 * serves, none may be lost. */
static void assess_servers(auto_conditions *c, const settings *base)
{
    const settings *s = c->request;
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
    c->may_colocate =
        !c->facts->survives && !tally_settings_given(c->request, "patience");
}

static tally_status assess_batches(auto_conditions *c, const plan_candidate *base)
{
    const bool is_open = !auto_has_fixed_length(c);

    if (!c->facts || c->request->job.own_objective || c->request->resolved->steps ||
        c->request->resolved->pipeline > 1 || !auto_batch_is_open(c->request))
        return TALLY_OK;
    plan_facts facts = *c->facts;
    SCOPED_SETTINGS one = {0};

    facts.ranks = facts.workers = facts.hosts = 1;
    TALLY_TRY(plan_compute(c->request, &facts, base, &one));
    const recipe r = recipe_of(&one, &facts);

    if (is_open)
        c->samples = (double)one.resolved->epochs * (facts.rows - facts.held_out);
    if (scaling_applies(&r)) {
        const double samples = (double)one.resolved->epochs * facts.rows;

        if (is_open) c->max_batch = scaling_max_batch(&r, samples);
        c->critical_batch = scaling_critical_batch(&r, samples);
    }
    return TALLY_OK;
}

/* The ranks of a program may have different devices, so each of them times every method. */
tally_status auto_assess_methods(auto_conditions *c, auto_timer *timer,
                                 const tally_comm *clock)
{
    const plan_candidate base = auto_candidate(c, c->base);
    SCOPED_SETTINGS exact = {0};

    if (assess_batches(c, &base))
        tally_error_clear(); /* the options need several ranks */
    TALLY_TRY(auto_options_on(c, auto_count_hosts(c), &base, &exact));
    c->is_fine_tuning = has(&exact, "pretrained_weights");
    c->has_own_shards = has(&exact, "owned_samples");
    for (size_t k = AUTO_EXACT + 1; k < AUTO_METHODS; k++) {
        SCOPED_SETTINGS plan = {0};

        if ((c->program.timer || auto_is_own_method(c, k)) &&
            (!suits_job(c, &exact, k, &plan) ||
             (clock && timer(c, plan.resolved, k, clock))))
            c->timings.work[k] = (double)INFINITY;
        tally_error_clear();
    }
    assess_servers(c, &exact);
    return TALLY_OK;
}
