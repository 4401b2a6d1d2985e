/* strategies.c — the prediction of the four strategies for each number of hosts. */

#include "base/digits.h"
#include "comm/measurement.h"
#include "run/auto/conditions.h"
#include "run/config/config.h"
#include "run/config/validation.h"
#include "run/method.h"
#include "tools/bench/predict/predict.h"
#include "tools/bench/strategies/table.h"
#include "tools/console/words.h"

#include <string.h>

/* A preset of the same name has timed the exchange already. */
static bench_method method_of_request(const bench_methods *all, const char *name,
                                      tally_run *request)
{
    for (const bench_method *m = all->at; m < all->at + all->count; m++)
        if (strcmp(m->name, name) == 0 && !tally_config_says(request, "codec"))
            return (bench_method){
                .name = name, .run = request, .work = m->work, .serve = m->serve};
    return (bench_method){.name = name, .run = request};
}

static tally_status add_row(bench_plan plan, const bench_cluster *c, strategies_row row,
                            strategies_table *t)
{
    __attribute__((cleanup(tally_config_close))) tally_run request = {0}, planned = {0};
    plan_facts facts = *plan.facts;
    bench_step s;

    TALLY_TRY(strategies_job_request(t->job, row.strategy, row.ranks, &request));
    TALLY_TRY(tally_config_check(&request, row.ranks));
    const bench_method method =
        method_of_request(&plan.methods, row.strategy, &request);
    const uint64_t samples = strategies_job_samples(t->job, &request, row.ranks);

    if (samples) {
        facts.rows = facts.held_out + (double)samples;
        plan.facts = &facts;
        plan.job.samples = samples;
        plan.work.rows = (double)samples;
    }
    TALLY_TRY(bench_step_of_run(&plan, c, row.ranks, &method, &planned, &s));
    const tally_network net = bench_network_of(c, row.ranks - s.choice.idle_ranks);
    const tally_transfer sent = step_cost_communication(&s.cost);

    row.workers = s.cost.workers ? s.cost.workers : net.ranks;
    row.payload = net.nodes > 1 ? (sent.bytes - sent.local) * net.ranks / net.nodes : 0;
    row.step = s.overlapped;
    row.compute = s.cost.workers ? s.cost.compute : s.cost.mean_compute;
    row.layers = method_count_layers(&plan.run.net);
    row.options = planned.options;
    row.choice = &s.choice;
    strategies_add(t, &row);
    return TALLY_OK;
}

static void add_assumptions(const bench_predictor *b, strategies_table *t)
{
    const bench_plan *p = &b->plan;
    const tally_network *net = &b->cluster.measured;
    char time[CLI_QUANTITY_MOST], racks[TALLY_SLOW_TEXT_MAX];

    strategies_assume_model(t, p->job.sizes.weights);
    strategies_assume(
        t, "compute: %s for %.0f samples (%s%s); pdadmm at %s GFLOP/s per rank",
        cli_words_seconds(p->compute, time), p->batch, bench_compute_basis(p),
        p->is_compute_given ? "" : " here; see --compute",
        TALLY_DIGITS(p->core.products / 1e9, 3));
    strategies_assume_links(t, b->cluster.given ? "given" : "measured");
    strategies_assume(
        t, "cluster: equally fast hosts with enough memory%s%s",
        net->racks.nodes ? "; " : ", ",
        net->racks.nodes
            ? tally_describe_racks(net->racks, net->link[TALLY_BETWEEN_NODES], racks)
            : "on a switch that is not oversubscribed");
}

tally_status bench_predict_strategies(const bench_predictor *b)
{
    const strategies_job *j = &b->job->strategies;
    __attribute__((cleanup(strategies_table_close))) strategies_table t =
        strategies_table_open(j, &b->job->call, "predicted", bench_largest_network(b));
    bench_cluster c = b->cluster;
    sim given = b->job->net;
    bench_plan plan = b->plan;
    auto_timings timings = {0};

    plan.first_timings = &timings;
    if (b->job->call.network
            .link) { /* a measured bandwidth is that of the payload already */
        given.beta *= strategies_header_factor(j, given.beta);
        c.given = &given;
    }
    add_assumptions(b, &t);
    for (size_t i = 0; i < b->ranks.count; i++)
        for (const char *const *name = j->names; *name; name++) {
            const int ranks = (int)b->ranks.at[i];
            const strategies_row row = {*name, bench_network_of(&c, ranks).nodes,
                                        ranks};

            if (add_row(plan, &c, row, &t)) strategies_add_failure(&t, &row, "refused");
        }
    return strategies_report(&t);
}
