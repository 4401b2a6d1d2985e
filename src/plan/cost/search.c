/* search.c — the plan with the shortest time to one host's quality.
 *
 *     for hosts = all, the powers of 2 below, 1; the fastest ones (speeds.h)
 *         for each method that suits the request
 *             for the default batch size, and its multiples and fractions while they gain
 *                 ask the planner for the steps, and predict the time (with the best rounds and servers)
 *
 * --strategy async is the same search among the methods with servers, on at least two hosts.
 * Predictions are rough, so a plan must win by a margin for each risk that it adds. */

#include "plan/cost/search.h"

#include "comm/subset.h"
#include "comm/transport/sim/faults.h"
#include "plan/method/auto_options.h"
#include "plan/method/micro_batches.h"
#include "plan/method/validation.h"
#include "plan/recipe/recipe.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static const double change_margin = 1.05; /* another batch size, method or layout */
static const double hosts_margin = 1.1;   /* more than one host */
static const double timing_margin = 1.1;  /* a result that depends on timings */

/* Limits on the factor by which a method multiplies the steps on 4 replicas.  A run of a given
 * length cannot take them, so it accepts few, unless it has to use all hosts. */
static const double max_factor = 2, max_untaken_factor = 1.2;

/* On one host, or under the modeled clock, --strategy async leaves a shorter run as it is. */
static const double min_seconds = 0.15;

enum { MAX_SPEC = 512 };

plan_candidate auto_candidate_of(const auto_conditions *c, const auto_plan *plan)
{
    plan_candidate options = auto_candidate(c, plan->method);

    options.every = plan->rounds.every;
    options.overlap = plan->rounds.overlap;
    options.servers = plan->servers;
    options.batch = plan->batch;
    options.accumulate = plan->accumulate;
    options.epochs = plan->epochs;
    options.steps = plan->extends ? (uint64_t)plan->steps : 0;
    options.balances = plan->balances;
    return options;
}

static double score(const auto_plan *p)
{
    return p->cost * (p->batch ? change_margin : 1) *
           (p->method != AUTO_EXACT ? change_margin : 1) *
           (p->servers ? change_margin : 1) *
           (p->servers == CANDIDATE_ALL_SERVE ? change_margin : 1) *
           (p->hosts > 1 ? hosts_margin : 1) *
           (p->balances || p->method >= AUTO_ROW_SERVER ? timing_margin : 1);
}

void auto_keep_better(auto_plan *best, auto_plan plan)
{
    if (score(&plan) < score(best)) *best = plan;
}

/* ---- one method and batch size ---- */

/* Under --survive, a run has servers if it can. */
static size_t first_method(const auto_conditions *c)
{
    const bool survives = c->facts && c->facts->survives;

    return survives && isfinite(c->timings.work[AUTO_SERVER]) ? AUTO_SERVER : c->base;
}

static int min_hosts(const auto_conditions *c)
{
    return c->base == AUTO_SERVER ? 2 : 1;
}

/* Dedicated servers count as replicas, so that they do not allow longer rounds on the same hosts. */
static bool loses_too_much(const auto_conditions *c, const auto_plan *p,
                           const tally_config *o)
{
    const auto_method *m = &auto_methods[p->method];
    const int ranks = auto_network_on(c, p->hosts).ranks;
    const double steps = auto_count_steps(
        c, o, (int)tally_count_workers(o->trainer, o->consistency, (uint64_t)ranks));

    if (p->method >= AUTO_SERVER && !m->is_local) return false;
    if (p->method >= AUTO_SERVER && o->batch * o->accumulate < RECIPE_SMALL_BATCH)
        return true;
    if (c->may_drop_hosts && !auto_may_extend(c, p))
        return auto_step_factor(m, ranks, p->rounds, steps) > max_untaken_factor;
    return auto_step_factor(m, 4, p->rounds, steps) > max_factor;
}

/* Planning each round length anew would take too long.  A later key wins.  o borrows spec. */
static void set_rounds(const auto_plan *p, tally_config *o, char spec[MAX_SPEC])
{
    if (auto_has_servers(p->method)) {
        snprintf(spec, MAX_SPEC, "local_sgd:every=%" PRIu64, p->rounds.every);
        o->consistency = spec;
    } else {
        snprintf(spec, MAX_SPEC, "%s,every=%" PRIu64 ",overlap=%" PRIu64, o->mix,
                 p->rounds.every, p->rounds.overlap);
        o->mix = spec;
    }
}

/* Fewer workers have to keep a given global batch size, and the samples of given steps. */
static bool keep_samples(const auto_conditions *c, tally_config *o, auto_plan *plan)
{
    const uint64_t ranks = (uint64_t)auto_network_on(c, plan->hosts).ranks;
    const uint64_t workers = tally_count_workers(o->trainer, o->consistency, ranks);
    const double share = c->step_samples / (double)workers;
    const bool is_open = auto_batch_is_open(c->request);

    if (o->global_batch && plan->servers > 0)
        return c->request->resolved->global_batch % workers == 0;
    if (!o->accumulate || (double)(o->batch * o->accumulate) >= share) return true;
    if (tally_settings_given(c->request, "accumulate")) return false;
    if (is_open && plan->servers > 0 && !c->facts->max_micro_batch)
        o->batch = (uint64_t)ceil(share);
    plan->batch = is_open ? o->batch : 0;
    plan->accumulate = o->accumulate = (uint64_t)ceil(share / (double)o->batch);
    return true;
}

/* Stale updates need enough rounds, and steps that a large batch would not leave. */
static bool has_too_few_updates(const auto_conditions *c, const auto_plan *p)
{
    const bool is_transformer = c->facts && c->facts->model.is_transformer;

    if (p->rounds.every)
        return p->steps <
               server_needed_rounds(is_transformer) * (double)p->rounds.every;
    return c->may_drop_hosts && p->hosts > min_hosts(c) && c->critical_batch > 0 &&
           p->global_batch > MAX_USEFUL_GROWTH * c->critical_batch;
}

static auto_plan predict(const auto_conditions *c, tally_config o, auto_plan plan)
{
    const double too_large = c->too_large[plan.method];
    char spec[MAX_SPEC];

    if (loses_too_much(c, &plan, &o)) return plan;
    if (plan.rounds.every) set_rounds(&plan, &o, spec);
    auto_predict(c, &o, &plan);
    if (too_large > 0 && plan.micro_batch >= too_large) plan.cost = (double)INFINITY;
    /* If the others mostly wait, a server that computes trains almost alone, as one host would. */
    if (first_method(c) != AUTO_SERVER && auto_has_servers(plan.method) &&
        !plan.servers && plan.step_seconds > 1.5 * plan.compute)
        plan.cost = (double)INFINITY;
    if (auto_has_servers(plan.method) && has_too_few_updates(c, &plan))
        plan.cost = (double)INFINITY;
    if (plan.clients > c->max_clients && c->max_clients > 0)
        plan.cost = (double)INFINITY;
    if (c->may_drop_hosts && c->max_batch > 0 && plan.hosts > min_hosts(c) &&
        plan.global_batch > c->max_batch)
        plan.cost = (double)INFINITY;
    /* A given length would change the default batch size. */
    if ((plan.extends || plan.epochs) && auto_batch_is_open(c->request)) {
        plan.batch = o.batch;
        if (o.pipeline > 1 ||
            (c->facts && c->facts->max_micro_batch && o.accumulate > 1))
            plan.accumulate = o.accumulate;
    }
    return plan;
}

/* Overlapping more than half of a round slows convergence. */
static auto_plan with_best_rounds(const auto_conditions *c, tally_config o,
                                  auto_plan plan)
{
    auto_plan best = plan;

    if (!keep_samples(c, &o, &plan)) return best;
    if (!auto_methods[plan.method].is_local) return predict(c, o, plan);
    for (uint64_t every = 2; every <= AUTO_MAX_LOCAL_STEPS; every *= 2)
        for (uint64_t overlap = 0;
             overlap <= (auto_has_servers(plan.method) ? 0 : every / 2);
             overlap += overlap ? overlap : 1) {
            plan.rounds = (auto_rounds){every, overlap};
            auto_keep_better(&best, predict(c, o, plan));
        }
    return best;
}

static auto_plan plan_and_predict(const auto_conditions *c, auto_plan plan)
{
    SCOPED_SETTINGS planned = {0};

    plan.cost = plan.seconds = (double)INFINITY;
    if (auto_methods[plan.method].is_local) plan.rounds.every = 8;
    const plan_candidate options = auto_candidate_of(c, &plan);

    if (!auto_options_on(c, plan.hosts, &options, &planned) &&
        !(plan.servers &&
          tally_conflict_find(&planned.selection, &(tally_conflict){0}))) {
        plan.has_epoch_limit = planned.has_epoch_limit;
        plan = with_best_rounds(c, *planned.resolved, plan);
    }
    tally_error_clear();
    return plan;
}

/* Each number of servers is planned, since fewer workers get larger batches, and so push less often.
 * Below MIN_SLICE weights, the cost of each message dominates.  If all serve, all wait for the slowest. */
static auto_plan with_best_servers(const auto_conditions *c, auto_plan plan)
{
    enum { MIN_SLICE = 8192, MAX_FAILURES = 2 };

    const int ranks = auto_network_on(c, plan.hosts).ranks;
    auto_plan best = plan_and_predict(c, plan);
    double lowest = (double)INFINITY;

    if (plan.method < AUTO_SERVER) return best;
    plan.servers = CANDIDATE_ALL_SERVE;
    if (c->may_colocate && !c->speeds.differ &&
        (size_t)ranks <= c->job.sizes.weights / MIN_SLICE)
        auto_keep_better(&best, plan_and_predict(c, plan));
    plan.servers = 2;
    for (int failures = 0;
         c->may_dedicate && plan.servers <= ranks / 2 && failures <= MAX_FAILURES;
         plan.servers += (plan.servers + 3) / 4) {
        const auto_plan dedicated = plan_and_predict(c, plan);

        if (isfinite(dedicated.cost))
            failures = dedicated.cost < lowest ? 0 : failures + 1;
        lowest = fmin(lowest, dedicated.cost);
        auto_keep_better(&best, dedicated);
    }
    return best;
}

auto_plan auto_default_plan(const auto_conditions *c, int hosts)
{
    return plan_and_predict(c, (auto_plan){c->base, hosts});
}

double auto_one_host_seconds(const auto_conditions *c, double samples)
{
    const auto_plan one = auto_default_plan(c, 1);

    if (!c->request->resolved->steps || isinf(one.seconds)) return one.seconds;
    return one.seconds + (samples / one.global_batch - one.steps) * one.step_seconds;
}

/* ---- all candidates ---- */

/* Multiplies the batch size of `last` again and again while that gains. */
static void try_batches(const auto_conditions *c, auto_plan candidate, auto_plan last,
                        double factor, auto_plan *best)
{
    const double min = c->facts->model.needs_batches ? RECIPE_SMALL_BATCH : 1;
    const double fitting = (double)c->facts->max_micro_batch;
    const double global =
        auto_has_servers(last.method) ? c->critical_batch : c->max_batch;
    const double max = fmin(floor(global / last.global_batch * last.micro_batch),
                            fitting > 0 ? fitting : (double)INFINITY);

    /* A given batch size would not be divided to fit in memory, as this one is. */
    if (fitting > 0 && last.global_batch > last.micro_batch * last.workers) return;
    for (;;) {
        const double batch = fmax(fmin(floor(last.micro_batch * factor), max), min);

        if (factor > 1 ? batch <= last.micro_batch : batch >= last.micro_batch) return;
        candidate.batch = (uint64_t)batch;
        const auto_plan plan = with_best_servers(c, candidate);

        if (!(plan.cost < last.cost)) return;
        auto_keep_better(best, plan);
        last = plan;
    }
}

/* The steps that local methods lose are known only for their default batch size.  A smaller batch
 * saves samples, but cannot gain if a step mostly communicates. */
static auto_plan with_best_batch(const auto_conditions *c, auto_plan candidate)
{
    const auto_plan first = with_best_servers(c, candidate);
    auto_plan best = first;

    if (!(c->max_batch > 0 && first.micro_batch > 0)) return best;
    if (auto_methods[candidate.method].is_local) return best;
    try_batches(c, candidate, first, 2, &best);
    /* With Muon a transformer takes so few epochs that twice the batch often costs a whole one more. */
    if (auto_methods[candidate.method].options.optimizer &&
        c->facts->model.is_transformer)
        try_batches(c, candidate, first, 1.25, &best);
    if (!(best.cost < first.cost) && first.step_seconds < 3 * first.compute)
        try_batches(c, candidate, first, 0.5, &best);
    return best;
}

/* Planning takes a millisecond, so it is skipped if the gradients alone take too long.  Muon needs
 * fewer samples, but no less than a quarter. */
static bool may_win(const auto_conditions *c, auto_plan candidate,
                    const auto_plan *best)
{
    const auto_method *m = &auto_methods[candidate.method];
    const tally_network net = auto_network_on(c, candidate.hosts);
    const auto_rounds shortest = {.every = m->is_local ? 2 : 0};

    if (isinf(c->timings.work[candidate.method]) ||
        (net.nodes == 1 && !m->suits_one_host) ||
        (candidate.method == AUTO_FIXED_SERVER && !c->speeds.differ) ||
        (candidate.method >= AUTO_SERVER && net.nodes == 1 && c->base == AUTO_EXACT) ||
        (candidate.balances && candidate.method >= AUTO_ROW_SERVER))
        return false;
    candidate.cost = c->samples * c->timings.load.per_sample / net.ranks *
                     auto_relative_time(c, &candidate) /
                     (m->options.optimizer ? 4 : 1) *
                     auto_step_factor(m, net.ranks, shortest, (double)INFINITY);
    return score(&candidate) < score(best);
}

static void try_methods(const auto_conditions *c, auto_plan candidate, auto_plan *best)
{
    for (candidate.method = first_method(c); candidate.method < AUTO_METHODS;
         candidate.method++)
        if (auto_is_own_method(c, candidate.method) && may_win(c, candidate, best))
            auto_keep_better(best, with_best_batch(c, candidate));
}

static int next_fewer(int hosts)
{
    int fewer = 1;

    while (2 * fewer < hosts)
        fewer *= 2;
    return fewer;
}

/* Whether a server's uncompressed messages take less time than a step of the fastest rank, which the
 * load of other hosts does not change.  For a transformer it is those in 4 bits, which cost it less quality
 * than local steps.  plan: the default one on all hosts. */
static bool has_fast_link(const auto_conditions *c, const auto_plan *plan)
{
    const tally_link_cost link = tally_network_slowest(&c->job.network);
    const bool is_transformer = c->facts && c->facts->model.is_transformer;
    const double bytes =
        (double)c->job.sizes.weights * (is_transformer ? 0.5 : sizeof(tally_real));
    const double mean = auto_relative_time(c, plan);
    double fastest = mean;

    for (int r = 0; c->times && c->comm && r < c->comm->size; r++)
        fastest = fmin(fastest, c->times[r]);
    return 2 * link.alpha + plan->workers * bytes * link.beta <
           plan->compute * fastest / mean;
}

static void exclude_local_steps(auto_conditions *c)
{
    for (size_t m = 0; m < AUTO_METHODS; m++)
        if (auto_methods[m].is_local) c->timings.work[m] = (double)INFINITY;
}

/* A simulated fault would miss an idle rank. */
static bool includes_faulty_rank(const auto_conditions *c, int hosts)
{
    const int rank = c->comm ? sim_fault_rank(c->comm) : 0;

    return !rank || subset_contains(c->comm, auto_network_on(c, hosts).ranks, rank);
}

auto_plan auto_best_plan(const auto_conditions *given)
{
    int hosts = auto_count_hosts(given);
    auto_plan best = auto_default_plan(given, hosts);
    auto_conditions copy = *given, *c = &copy;

    if (c->request->resolved->steps && !c->request->resolved->global_batch)
        c->step_samples = best.global_batch;
    if (c->base == AUTO_SERVER && has_fast_link(c, &best)) exclude_local_steps(c);
    if (first_method(c) != c->base) best.cost = (double)INFINITY;
    try_methods(c, (auto_plan){.hosts = hosts}, &best);
    if (c->speeds.balanced > 0 && auto_may_follow_timings(c))
        try_methods(c, (auto_plan){.hosts = hosts, .balances = true}, &best);
    while (c->may_drop_hosts && hosts > min_hosts(c) &&
           (c->base != AUTO_SERVER || c->job.network.nodes > 1) &&
           includes_faulty_rank(c, next_fewer(hosts)))
        try_methods(c, (auto_plan){.hosts = hosts = next_fewer(hosts)}, &best);
    return best;
}

bool auto_keeps_server_defaults(const auto_conditions *c, const auto_choice *choice)
{
    const bool is_timed =
        c->timings.pass > 0 && !c->job.is_modeled && c->job.network.nodes > 1;

    if (c->base != AUTO_SERVER || c->max_clients > 0) return false;
    return (candidate_has_only_strategy(&choice->options) && !choice->idle_ranks) ||
           (!is_timed &&
            auto_default_plan(c, auto_count_hosts(c)).seconds < min_seconds);
}
