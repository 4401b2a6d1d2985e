/* step.c — a step of every exchange, on ranks that are not there.
 *
 *     step = computing + work + exchange - what the backward pass hides
 *
 *     computing    a step on one rank; of a share s of its batch (--scaling strong:
 *                  1/n, rounded up to whole samples) so much less as the rates of
 *                  products and of memory say:
 *                  flops s / products + (sample bytes s + weight bytes) / memory,
 *                  for the weights are read and moved for one sample as for all
 *     work         what the exchange computes on one rank alone: coding, counting,
 *                  products.  Not the adding of sums
 *     exchange     all waiting for the network: train/common/cost.h
 *
 * The figures are means over whole rounds of a long run, without SparseLoCo's last round.  A message
 * of variable length counts with its upper bound, which for `threshold` can be far too high. */

#include "tools/bench/predict/step.h"

#include "base/declaration.h"
#include "comm/transport/sim/links.h"
#include "plan/cost/prediction.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "run/auto/timing.h"
#include "run/step_cost.h"
#include "tools/bench/predict/search.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_network bench_network_of(const bench_cluster *c, int ranks)
{
    tally_network net = c->measured;

    if (c->given) {
        sim options = *c->given;

        options.ranks = (uint64_t)ranks;
        options.beta *= 1 + c->headers;
        return sim_network_of(&options);
    }
    if (ranks == net.ranks && c->node == tally_ranks_per_node(&net)) return net;
    net.ranks = ranks;
    net.smallest_node = 0;
    net.nodes = c->node ? (ranks + c->node - 1) / c->node : 1;
    net.sites = (int)fmax(fmin(net.sites, net.nodes), 1);
    return net.slow.first < net.nodes ? net : tally_network_healthy(&net);
}

double bench_load_seconds(const bench_load *l, const bench_core *core, double share)
{
    return l->flops * share / core->products +
           (l->sample_bytes * share + l->weight_bytes) / core->memory;
}

static double compute_of_share(const bench_plan *p, double share)
{
    if (p->job.is_modeled)
        return p->compute * workload_step(&p->work, p->batch * share, 1) /
               workload_step(&p->work, p->batch, 1);
    if (!(p->load.flops > 0)) return p->compute * share;
    return p->compute * bench_load_seconds(&p->load, &p->core, share) /
           bench_load_seconds(&p->load, &p->core, 1);
}

double bench_compute_seconds(const bench_plan *p, int ranks)
{
    return p->strong ? compute_of_share(p, ceil(p->batch / ranks) / p->batch)
                     : p->compute;
}

/* A given compute time sets the speed of every row. */
double bench_flops(const bench_plan *p)
{
    return p->is_compute_given && p->load.flops > 0 ? p->load.flops / p->compute
                                                    : p->core.products;
}

/* Samples of a step of so many ranks. */
static double samples_of(const bench_plan *p, int ranks)
{
    return p->strong ? p->batch : ranks * p->batch;
}

/* Synchronous ranks divide Muon's matrices, so one rank's time for all of them is taken out. */
static tally_status synchronous_cost_of(const bench_plan *p, cost_job job,
                                        step_cost *cost)
{
    job.compute /= 1 + p->orthogonalization;
    TALLY_TRY(plan_step_cost(job, cost));
    cost->work +=
        auto_orthogonalization_seconds(&p->work, p->work.per_flop, &job, false);
    return TALLY_OK;
}

/* Ranks that only serve take no share of a batch. */
static tally_status cost_of(const bench_plan *p, const bench_cluster *c, int ranks,
                            const bench_method *m, step_cost *cost)
{
    cost_job job = p->job;

    job.options = m->request->resolved;
    job.network = bench_network_of(c, ranks);
    job.compute = bench_compute_seconds(p, ranks);
    job.work = m->work;
    job.serve = m->serve;
    job.flops = bench_flops(p);
    if (p->clock && ranks > 1 && tally_config_is_default("mix", job.options->mix) &&
        tally_spec_provides(&tally_trainer_family, job.options->trainer, "synchronous"))
        return synchronous_cost_of(p, job, cost);
    TALLY_TRY(plan_step_cost(job, cost));
    if (!p->strong || cost->workers == ranks || cost->workers == 0) return TALLY_OK;
    job.compute = bench_compute_seconds(p, cost->workers);
    return plan_step_cost(job, cost);
}

static bool has_replicas(const bench_step *s, const tally_config *o)
{
    return s->cost.workers &&
           !tally_spec_provides(&tally_trainer_family, o->trainer, "layer_stages");
}

static tally_status predict_as_is(const bench_plan *p, const bench_cluster *c,
                                  int ranks, const bench_method *m, bench_step *s)
{
    const tally_config *o = m->request->resolved;
    step_cost alone;

    *s = (bench_step){.name = m->name,
                      .is_given = m->is_given,
                      .has_local_steps = !tally_config_is_default("mix", o->mix),
                      .is_lockstep = tally_spec_provides(&tally_trainer_family,
                                                         o->trainer, "synchronous")};
    TALLY_TRY(cost_of(p, c, ranks, m, &s->cost));
    s->work = s->cost.work;
    s->step = step_cost_seconds(&s->cost);
    s->compute = s->cost.compute;
    s->workers = s->cost.workers;
    s->batch = s->cost.workers ? samples_of(p, s->cost.workers) / s->cost.workers
                               : (double)NAN;
    s->samples = samples_of(p, s->cost.workers) / s->step;
    if (has_replicas(s, o)) return TALLY_OK;
    /* These methods do other arithmetic, so their efficiency counts their own work on one rank. */
    TALLY_TRY(cost_of(p, c, 1, m, &alone));
    if (!s->cost.workers) s->samples = (double)p->job.samples / s->step;
    s->compute = s->cost.workers ? alone.compute / ranks : s->cost.mean_compute;
    s->workers = ranks;
    s->stages = strategies_count_stages(o, &p->run.net, ranks);
    return TALLY_OK;
}

/* A row that is no strategy keeps the server that its name stands for. */
static tally_config options_of_row(const bench_method *m, const tally_config *planned)
{
    tally_config o = m->is_given || m->is_strategy ? *planned : *m->request->resolved;

    o.batch = planned->batch;
    o.accumulate = planned->accumulate;
    o.bucket = planned->bucket;
    o.exchange = planned->exchange;
    if (tally_spec_provides(&tally_rule_family, planned->rule, "row_updates"))
        o.rule = planned->rule;
    if (tally_spec_provides(&tally_trainer_family, planned->trainer, "sharded_table"))
        o.trainer = planned->trainer;
    return o;
}

static tally_status predict_planned(const bench_plan *p, const bench_cluster *c,
                                    int ranks, const bench_method *m,
                                    const tally_config *planned, bench_step *s)
{
    tally_config o = options_of_row(m, planned);
    settings request = {.resolved = &o};
    bench_method row = *m;
    bench_plan sized = *p;

    row.request = &request;
    if (!p->strong && p->is_compute_given) {
        o.batch = (uint64_t)ceil(p->batch / fmax((double)o.accumulate, 1));
    } else if (!p->strong) {
        sized.batch = (double)(o.batch * o.accumulate);
        sized.compute = compute_of_share(p, sized.batch / p->batch);
    }
    TALLY_TRY(predict_as_is(&sized, c, ranks, &row, s));
    if (p->methods.request->resolved->steps) return TALLY_OK;
    s->epochs = planned->steps
                    ? (double)(planned->steps * planned->batch * planned->accumulate) *
                          s->cost.workers / (double)p->job.samples
                    : (double)planned->epochs;
    return TALLY_OK;
}

static plan_facts facts_on(const bench_plan *p, const bench_cluster *c, int ranks)
{
    plan_facts facts = *p->facts;

    facts.ranks = facts.workers = ranks;
    facts.hosts = bench_network_of(c, ranks).nodes;
    return facts;
}

tally_status bench_plan_fix_batch(bench_plan *p, const bench_cluster *c, int ranks)
{
    if (p->strong || !p->is_compute_given) return TALLY_OK;
    const plan_facts facts = facts_on(p, c, ranks);
    SCOPED_SETTINGS plan = {0};

    TALLY_TRY(plan_compute(p->methods.request, &facts, NULL, &plan));
    const double batch = (double)(plan.resolved->batch * plan.resolved->accumulate);

    p->load.flops *= batch / p->batch;
    p->load.sample_bytes *= batch / p->batch;
    p->batch = batch;
    return TALLY_OK;
}

/* A step of the run that tally train makes of the request m->request. */
static tally_status predict_run(const bench_plan *p, const bench_cluster *c, int ranks,
                                const bench_method *m, settings *planned, bench_step *s)
{
    bench_method row = *m;
    bench_plan plan = *p;
    auto_choice choice;
    auto_conditions conditions =
        bench_conditions(p, m->request, bench_network_of(c, ranks));

    TALLY_TRY(bench_plan_run(&conditions, p, &choice, planned));
    if (choice.flags[0]) {
        row.work = conditions.job.work;
        row.serve = conditions.job.serve;
    }
    if (p->clock && !(row.work > 0))
        TALLY_TRY(timing_of_compression(p->clock, bench_assumed_rates(p),
                                        planned->resolved, p->job.sizes.weights,
                                        &row.work, &row.serve));
    row.is_strategy = true;
    if (choice.sets_batch) plan.is_compute_given = false;
    TALLY_TRY(predict_planned(&plan, c, ranks - choice.idle_ranks, &row,
                              planned->resolved, s));
    s->choice = choice;
    return TALLY_OK;
}

bench_plan bench_with_samples(bench_plan p, const settings *request, int ranks,
                              plan_facts *facts)
{
    const uint64_t samples =
        p.strategies ? strategies_job_samples(p.strategies, request, ranks) : 0;

    if (!samples) return p;
    *facts = *p.facts;
    facts->rows = facts->held_out + (double)samples;
    p.facts = facts;
    p.job.samples = samples;
    p.work.rows = (double)samples;
    return p;
}

/* A preset of the same name has timed the exchange already. */
static bench_method method_of_request(const bench_methods *all, const char *name,
                                      settings *request)
{
    for (const bench_method *m = all->at; m < all->at + all->count; m++)
        if (strcmp(m->name, name) == 0 && !tally_settings_given(request, "codec"))
            return (bench_method){
                .name = name, .request = request, .work = m->work, .serve = m->serve};
    return (bench_method){.name = name, .request = request};
}

tally_status bench_step_of_strategy(const bench_plan *p, const bench_cluster *c,
                                    int ranks, const char *name, settings *planned,
                                    bench_step *s)
{
    SCOPED_SETTINGS request = {0};
    plan_facts facts;

    TALLY_TRY(strategies_job_request(p->strategies, name, ranks, &request));
    TALLY_TRY(tally_settings_check(&request, ranks, false));
    const bench_method method = method_of_request(&p->methods, name, &request);
    const bench_plan plan = bench_with_samples(*p, &request, ranks, &facts);

    return predict_run(&plan, c, ranks, &method, planned, s);
}

strategies_row bench_row_of(const bench_step *s, const bench_cluster *c, int ranks)
{
    const tally_network net = bench_network_of(c, ranks - s->choice.idle_ranks);
    const tally_transfer sent = step_cost_communication(&s->cost);

    return (strategies_row){.strategy = s->name,
                            .hosts = bench_network_of(c, ranks).nodes,
                            .ranks = ranks,
                            .workers = s->workers,
                            .stages = s->stages,
                            .payload = net.nodes > 1 ? (sent.bytes - sent.local) *
                                                           net.ranks / net.nodes
                                                     : 0,
                            .messages = sent.messages * net.ranks / net.nodes,
                            .step = s->step,
                            .compute = s->compute,
                            .choice = &s->choice,
                            .link = c->name};
}

/* With the options that tally train derives on so many ranks, or else with the row's own. */
static tally_status predict(const bench_plan *whole, const bench_cluster *c, int ranks,
                            const bench_method *m, bench_step *s)
{
    SCOPED_SETTINGS request = {0};
    SCOPED_SETTINGS searched = {0};
    SCOPED_SETTINGS planned = {0};
    plan_facts facts;
    const bench_plan p = bench_with_samples(*whole, m->request, ranks, &facts);
    bench_method row = *m;

    if (!p.facts || bench_method_request(&p.methods, m, &request))
        return predict_as_is(&p, c, ranks, m, s);
    const plan_facts sized = facts_on(&p, c, ranks);
    const bool has_plan = !p.strong && !plan_compute(&request, &sized, NULL, &planned);

    row.request = &request;
    if (m->is_strategy && !plan_resolve(&request) &&
        !predict_run(&p, c, ranks, &row, &searched, s))
        return TALLY_OK;
    return has_plan ? predict_planned(&p, c, ranks, m, planned.resolved, s)
                    : predict_as_is(&p, c, ranks, m, s);
}

static bool is_compared(const strategies_job *j, const char *name)
{
    for (size_t i = 0; j && j->names[i]; i++)
        if (strcmp(j->names[i], name) == 0) return true;
    return false;
}

/* A row that the table of the strategies has too is the same in both. */
static tally_status predict_row(const bench_plan *p, const bench_cluster *c, int ranks,
                                const bench_method *m, bench_step *s)
{
    SCOPED_SETTINGS planned = {0};

    if (is_compared(p->strategies, m->name) &&
        !bench_step_of_strategy(p, c, ranks, m->name, &planned, s))
        return TALLY_OK;
    return predict(p, c, ranks, m, s);
}

bench_step bench_plain_step(const bench_plan *p, const bench_cluster *c, int ranks)
{
    const bench_method *m = bench_methods_plain(&p->methods);
    bench_step s;

    return predict(p, c, ranks, m, &s) ? (bench_step){.samples = (double)NAN} : s;
}

static int by_samples(const void *a, const void *b)
{
    const bench_step *x = a, *y = b;

    if (!x->cost.workers != !y->cost.workers) return x->cost.workers ? -1 : 1;
    return (x->samples < y->samples) - (x->samples > y->samples);
}

/* NCCL gets the best case: only the links and PCIe take time, and the processors none. */
tally_status bench_step_of_nccl(const bench_plan *p, const bench_cluster *c, int ranks,
                                bench_step *s)
{
    tally_config o = *bench_methods_plain(&p->methods)->request->resolved;
    cost_job job = p->job;
    char ring[] = "allreduce:algorithm=ring";

    *s = bench_plain_step(p, c, ranks);
    if (isnan(s->samples))
        return TALLY_FAIL(UNSUPPORTED, "all-reduce has no prediction");
    o.exchange = ring;
    job.options = &o;
    job.network = bench_network_of(c, ranks);
    job.compute = s->compute;
    job.pass = 0;
    job.sizes.table = (cost_table){0};
    TALLY_TRY(plan_step_cost(job, &s->cost));
    s->cost.statistics = s->cost.control = (tally_transfer){0};
    s->name = BENCH_NCCL;
    s->work = 0;
    s->samples *= s->step / step_cost_seconds(&s->cost);
    s->step = step_cost_seconds(&s->cost);
    return TALLY_OK;
}

int bench_steps(const bench_plan *p, const bench_cluster *c, int ranks,
                bench_step steps[BENCH_METHODS_MAX])
{
    int count = 0;

    for (size_t k = 0; k < p->methods.count; k++) {
        const bench_method *m = &p->methods.at[k];

        if (m->is_hierarchical && !(c->node > 1 && c->node < ranks)) continue;
        count += predict_row(p, c, ranks, m, &steps[count]) == TALLY_OK;
        tally_error_clear();
    }
    if (cost_has_gpu(&p->job))
        count += bench_step_of_nccl(p, c, ranks, &steps[count]) == TALLY_OK;
    tally_error_clear();
    qsort(steps, (size_t)count, sizeof *steps, by_samples);
    return count;
}

tally_status bench_steps_check(const bench_plan *p, const bench_cluster *c, int ranks)
{
    const bench_method *given = bench_methods_given(&p->methods);
    bench_step step;

    if (!given || !predict_row(p, c, ranks, given, &step)) return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s", tally_error_sentence());
}
