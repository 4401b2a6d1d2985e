/* strategies.c — the prediction of the four strategies for each number of hosts. */

#include "base/digits.h"
#include "comm/measurement.h"
#include "run/config/config.h"
#include "run/method.h"
#include "tools/bench/predict/predict.h"
#include "tools/bench/strategies/table.h"
#include "tools/console/words.h"

static tally_status add_row(bench_predictor *b, const char *name, int ranks,
                            strategies_table *t)
{
    SCOPED_SETTINGS planned = {0};
    bench_step s;

    TALLY_TRY(bench_step_of_strategy(&b->plan, &b->cluster, ranks, name, &planned, &s));
    strategies_row row = bench_row_of(&s, &b->cluster, ranks);

    row.layers = method_count_layers(&b->plan.run.net);
    row.options = planned.resolved;
    row.speedup = bench_rank_row(b, &s, ranks);
    strategies_add(t, &row);
    return TALLY_OK;
}

static void add_assumptions(const bench_predictor *b, strategies_table *t)
{
    const bench_plan *p = &b->plan;
    const tally_network *net = &b->cluster.measured;
    json_t *limits = bench_describe_limits(b);
    char time[CLI_QUANTITY_MOST], racks[TALLY_SLOW_TEXT_MAX];

    strategies_assume_model(t, p->job.sizes.weights);
    strategies_assume(
        t, "compute: %s for %.0f samples (%s%s); pdadmm at %s%s GFLOP/s per rank",
        cli_words_seconds(p->compute, time), p->batch, bench_compute_basis(p),
        p->is_compute_given ? ""
        : p->job.is_modeled ? "; see --compute and --comm.clock"
                            : " here; see --compute",
        p->is_compute_given ? "the same " : "", TALLY_DIGITS(bench_flops(p) / 1e9, 3));
    strategies_assume(
        t, "speedup: samples per second, over those of one %s with backpropagation",
        auto_host_word(t->network.nodes));
    strategies_assume_threads(t, p->threads);
    if (p->assumes_rates && p->clock)
        strategies_assume(
            t, "compression: estimated from a memory bandwidth of %s GB/s per rank%s",
            TALLY_DIGITS(p->core.memory / 1e9, 3),
            bench_rate_basis(b, b->job->given.core.memory));
    strategies_assume_links(t, b->cluster.given ? "given" : "measured");
    strategies_assume(
        t, "cluster: equally fast hosts with enough memory%s%s",
        net->racks.nodes ? "; " : ", ",
        net->racks.nodes
            ? tally_describe_racks(net->racks, net->link[TALLY_BETWEEN_NODES], racks)
            : "on a switch that is not oversubscribed");
    json_array_extend(json_object_get(t->result, "assumptions"), limits);
    json_decref(limits);
}

tally_status bench_predict_strategies(bench_predictor *b)
{
    const strategies_job *j = &b->job->strategies;
    __attribute__((cleanup(strategies_table_close))) strategies_table t =
        strategies_table_open(j, &b->job->call, "predicted", bench_largest_network(b));

    add_assumptions(b, &t);
    for (size_t i = 0; i < b->ranks.count; i++)
        for (const char *const *name = j->names; *name; name++) {
            const int ranks = (int)b->ranks.at[i];
            const strategies_row row = {
                *name, bench_network_of(&b->cluster, ranks).nodes, ranks};

            if (add_row(b, *name, ranks, &t))
                strategies_add_failure(&t, &row, "refused");
        }
    json_object_set_new(t.result, "conclusion", bench_conclusion(b));
    return strategies_report(&t);
}
