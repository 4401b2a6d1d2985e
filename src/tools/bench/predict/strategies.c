/* strategies.c — the prediction of the main strategies for each number of hosts. */

#include "run/method.h"
#include "tools/bench/predict/predict.h"
#include "tools/bench/strategies/table.h"

static tally_status add_nccl_row(bench_predictor *b, const bench_cluster *c, int ranks)
{
    bench_step s;

    TALLY_TRY(bench_step_of_nccl(&b->plan, c, ranks, &s));
    strategies_row row = bench_row_of(&s, c, ranks);

    row.method = "fp32 ring, predicted baseline";
    row.speedup = bench_rank_row(b, c, &s, ranks);
    strategies_add(&b->strategies, &row);
    return TALLY_OK;
}

static tally_status add_row(bench_predictor *b, const bench_cluster *c,
                            const char *name, int ranks)
{
    SCOPED_SETTINGS planned = {0};
    bench_step s;

    TALLY_TRY(bench_step_of_strategy(&b->plan, c, ranks, name, &planned, &s));
    strategies_row row = bench_row_of(&s, c, ranks);

    row.layers = method_count_layers(&b->plan.run.net);
    row.options = planned.resolved;
    row.speedup = bench_rank_row(b, c, &s, ranks);
    strategies_add(&b->strategies, &row);
    return TALLY_OK;
}

static void add_refusal(bench_predictor *b, const bench_cluster *c, const char *name,
                        int ranks)
{
    strategies_add_failure(
        &b->strategies,
        &(strategies_row){name, bench_network_of(c, ranks).nodes, ranks}, "refused");
}

static void add_rows(bench_predictor *b, size_t link, int ranks)
{
    const bench_cluster *c = &b->clusters[link];

    b->strategies.network = bench_largest_network(b, link);
    if (cost_has_gpu(&b->plan.job) && add_nccl_row(b, c, ranks))
        add_refusal(b, c, BENCH_NCCL, ranks);
    for (const char *const *name = b->job->strategies.names; *name; name++)
        if (add_row(b, c, *name, ranks)) add_refusal(b, c, *name, ranks);
}

tally_status bench_predict_strategies(bench_predictor *b)
{
    for (size_t i = 0; i < b->ranks.count; i++)
        for (size_t link = 0; link < b->job->link_count; link++)
            add_rows(b, link, (int)b->ranks.at[i]);
    json_object_set_new(b->strategies.result, "conclusion", bench_conclusion(b));
    return strategies_report(&b->strategies);
}
