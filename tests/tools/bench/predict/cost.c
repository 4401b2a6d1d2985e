/* The cost of each exchange against the clock of sim: each exchange in earnest, with all
 * ranks at the start at one moment and nothing computed. */

#include "parallel/exchange/cost.h"

#include "tally/exchange.h"

#include "comm/collective/choice.h"
#include "comm/comm.h"
#include "parallel/exchange/exchange.h"
#include "support/expect.h"
#include "train/common/cost.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { ALPHA, BETA, NEAR_ALPHA, NEAR_BETA, GAP, NEAR_GAP };

static const double lines[] = {50e-6, 8e-9, 0.5e-6, 1e-10, 2e-6, 0.1e-6};

typedef struct trial {
    const char *spec, *codec;
    size_t values;
    double seconds; /* of the slowest rank */
    double bytes;   /* mean over the ranks */
} trial;

static tally_status exchange(tally_comm *c, void *context)
{
    trial *t = context;
    tally_layout layout = {0};
    tally_span plan = {0, t->values};
    tally_exchange x = {.codec = t->codec};
    tally_real *v = calloc(t->values, sizeof *v);

    cr_assert(v != NULL);
    expect_ok(tally_layout_add(&layout, "v", TALLY_WEIGHT, 1, &t->values));
    expect_ok(tally_exchange_open(&x, t->spec, c, &layout, &plan, 1, 1));
    expect_ok(comm_barrier(c));
    tally_spend(c, 1 - tally_now(c));
    expect_ok(tally_exchange_all(&x, 0, v));
    t->seconds = fmax(t->seconds, tally_now(c) - 1);
    t->bytes += (double)c->traffic[TALLY_EXCHANGE].bytes_sent / c->size;
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    free(v);
    return TALLY_OK;
}

static trial on_sim(const tally_network *c, const char *spec, const char *codec,
                    size_t values)
{
    trial t = {.spec = spec, .codec = codec, .values = values};
    const tally_link_cost near = c->link[TALLY_WITHIN_NODE],
                          far = c->link[TALLY_BETWEEN_NODES];
    char sim[320];

    snprintf(sim, sizeof sim,
             "sim:ranks=%d,node=%d,alpha=%.17g,beta=%.17g,gap=%.17g,"
             "alpha_node=%.17g,beta_node=%.17g,gap_node=%.17g",
             c->ranks, tally_ranks_per_node(c), far.alpha, far.beta, far.gap,
             near.alpha, near.beta, near.gap);
    expect_ok(tally_launch(sim, exchange, &t));
    return t;
}

static tally_network cluster(int ranks, int node)
{
    return (tally_network){
        .ranks = ranks,
        .nodes = ranks / node,
        .sites = 1,
        .known = true,
        .link = {{lines[NEAR_ALPHA], lines[NEAR_BETA], lines[NEAR_GAP]},
                 {lines[ALPHA], lines[BETA], lines[GAP]}}
    };
}

/* The formulas leave out that a message within a node may wait for the gap of one from outside. */
static void expect_within(double formula, double sim, double share, const char *what,
                          const tally_network *c)
{
    cr_assert(fabs(formula - sim) <=
                  share * sim + (tally_ranks_per_node(c) > 1 ? lines[GAP] : 0),
              "%s, %d ranks, %d on a node: formula %.9g s, sim %.9g s", what, c->ranks,
              tally_ranks_per_node(c), formula, sim);
}

/* What the clock of sim rounds away. */
static const double exact = 1e-9;

static void compare_within(tally_network c, const char *spec, const char *codec,
                           size_t values, double share, double byte_share)
{
    const exchange_job job = {&c, codec, "mean", values, 1};
    const trial sim = on_sim(&c, spec, codec, values);
    exchange_cost cost;

    expect_ok(exchange_cost_of(spec, &job, &cost));
    expect_within(cost.transfer.seconds, sim.seconds, share, spec, &c);
    cr_assert(fabs(cost.transfer.bytes / sim.bytes - 1) < byte_share,
              "%s, %d ranks: formula %.0f bytes, sim %.0f", spec, c.ranks,
              cost.transfer.bytes, sim.bytes);
}

static void compare(tally_network c, const char *spec, const char *codec, size_t values,
                    double share)
{
    compare_within(c, spec, codec, values, share, 0.01);
}

/* Ranks that take turns on a link hide some of each other's latency.  So a formula is exact where only
 * the latency or only the bandwidth counts, and near in between. */
static void compare_on_shared_links(tally_network c, const char *spec, size_t values)
{
    compare(c, spec, NULL, values, 0.25);
    c.link[TALLY_WITHIN_NODE] = (tally_link_cost){.alpha = lines[NEAR_ALPHA]};
    c.link[TALLY_BETWEEN_NODES] = (tally_link_cost){.alpha = lines[ALPHA]};
    compare(c, spec, NULL, values, exact);
    c.link[TALLY_WITHIN_NODE] = (tally_link_cost){0};
    c.link[TALLY_BETWEEN_NODES] = (tally_link_cost){.beta = lines[BETA]};
    /* Among more nodes, ranks in different rounds may send to the same one at once. */
    compare(c, spec, NULL, values, c.nodes > 2 ? 0.05 : exact);
}

static void compare_sum(int k, int ranks, int node, size_t values, double share)
{
    static const char *const sums[] = {
        "allreduce:algorithm=ring", "allreduce:algorithm=halving",
        "allreduce:algorithm=tree", "allreduce:algorithm=hier"};

    if (node > 1 &&
        (k == 1 || k == 3)) /* in a ring or a tree, one rank of a node sends */
        compare_on_shared_links(cluster(ranks, node), sums[k], values);
    else
        compare(cluster(ranks, node), sums[k], NULL, values, share);
}

Test(bench_cost, sums_of_a_rank_a_node_are_exact)
{
    static const size_t values[] = {1 << 8, 1 << 16};

    for (int k = 0; k < 4; k++)
        for (int ranks = 2; ranks <= 16; ranks *= 2)
            for (size_t i = 0; i < sizeof values / sizeof *values; i++)
                compare_sum(k, ranks, 1, values[i], exact);
    compare_sum(0, 3, 1, 3 * 1000, exact);
    compare_sum(0, 7, 1, 7 * 1000, exact);
}

/* Blocks of 2 and of 10 segments: fewer and more than may be under way. */
Test(bench_cost, rings_of_segments_are_exact)
{
    size_t segment = (256 << 10) / sizeof(tally_real);

    compare_sum(0, 4, 1, 4 * 2 * segment, exact);
    compare_sum(0, 2, 1, 2 * 10 * segment, exact);
    compare_sum(3, 4, 2, 4 * 3 * segment, exact);
}

Test(bench_cost, sums_of_several_ranks_a_node_are_exact)
{
    for (int node = 2; node <= 8; node *= 2) {
        compare_sum(1, 16, node, 1 << 14, exact);
        compare_sum(2, 16, node, 1 << 14, exact);
        compare_sum(3, 16, node, 1 << 14, exact);
        compare_sum(3, 16, node, 1 << 17, exact);
        compare_sum(0, 16, node, 1 << 8, exact);
        compare_sum(0, 16, node, 1 << 16, exact);
    }
    compare_sum(0, 6, 6, 6 * 1000, exact);
    compare_sum(3, 12, 3, 12 * 1000, exact);
}

/* Near hosts avoid congestion in levels, whose groups may be unequal.  Distant ones do not. */
Test(bench_cost, the_default_all_reduce_is_near)
{
    for (int ranks = 2; ranks <= 16; ranks += 7)
        for (size_t values = 1 << 8; values <= 1 << 16; values *= 16) {
            tally_network c = cluster(ranks, 1);

            compare_within(c, "allreduce", NULL, values, 0.15, 0.03);
            c.link[TALLY_BETWEEN_NODES] = (tally_link_cost){
                100 * lines[ALPHA], 100 * lines[BETA], 100 * lines[GAP]};
            compare(c, "allreduce", NULL, values, 0.15);
        }
}

Test(bench_cost, other_counts_of_ranks_are_near)
{
    static const int ranks[] = {3, 5, 6, 7, 12};

    for (size_t i = 0; i < sizeof ranks / sizeof *ranks; i++) {
        compare_sum(1, ranks[i], 1, 1 << 14, 0.34);
        compare_sum(2, ranks[i], 1, 1 << 14, 0.34);
    }
}

/* 64 signs a word; words that divide by the ranks. */
Test(bench_cost, votes_by_shards_are_exact)
{
    for (int ranks = 2; ranks <= 16; ranks += 7)
        compare(cluster(ranks, 1), "vote:form=sharded", NULL, 64 * 50 * (size_t)ranks,
                exact);
}

Test(bench_cost, votes_at_a_server_are_exact)
{
    for (int ranks = 2; ranks <= 16; ranks += 7)
        compare(cluster(ranks, 1), "vote:form=server", NULL, 64 * 500, exact);
}

/* Two nodes of two: nobody has two to send to. */
Test(bench_cost, votes_by_node_are_exact)
{
    compare_on_shared_links(cluster(4, 2), "vote:form=hier", 64 * 400);
}

Test(bench_cost, votes_of_several_ranks_a_node_are_near)
{
    for (int node = 2; node <= 4; node++) {
        tally_network c = cluster(4 * node, node);
        size_t words = 500 * (size_t)c.ranks;

        compare(c, "vote:form=sharded", NULL, 64 * words, 0.35);
        compare(c, "vote:form=server", NULL, 64 * words, 0.1);
    }
}

Test(bench_cost, gathers_are_exact)
{
    for (int ranks = 2; ranks <= 5; ranks += 3) {
        compare(cluster(ranks, 1), "gather:form=sharded", "bf16", 1000 * (size_t)ranks,
                exact);
        compare(cluster(ranks, 1), "gather:form=all", "bf16", 1000 * (size_t)ranks,
                exact);
        compare(cluster(ranks, 1), "gather:back=coded", "bf16", 1000 * (size_t)ranks,
                exact);
        compare(cluster(ranks, 1), "ordered", NULL, 1000 * (size_t)ranks, exact);
    }
}

/* Messages of randk are added on their way, which the choice of form prefers. */
Test(bench_cost, gathers_of_messages_that_add_up_are_sums)
{
    compare(cluster(4, 1), "gather", "randk:k=0.5", 8000, 0.05);
}

/* Each of a node's 4 ranks sends to 3 ranks within the node, and to 12 over its link. */
Test(bench_cost, a_shared_link_carries_what_all_ranks_of_a_node_send)
{
    const tally_network shared = cluster(16, 4);
    const double near = 1e6 * lines[NEAR_BETA] + lines[NEAR_GAP],
                 far = 1e6 * lines[BETA] + lines[GAP];

    cr_assert(epsilon_eq(dbl, tally_cost_all_to_all(&shared, 1e6, 1).seconds,
                         3 * near + 4 * 12 * far + lines[ALPHA] - lines[GAP], 1e-12));
    cr_assert(tally_cost_hier(&shared, 1 << 18, 1).seconds <
              tally_cost_ring(&shared, 1 << 18, 1).seconds);
}

/* Each of two ranks sends and receives 1 GB at 100 Gbit/s. */
static double fast_exchange_seconds(double latency, double pass)
{
    char exchange[] = "allreduce:algorithm=halving";
    const tally_config options = {.exchange = exchange};
    cost_job job = {.options = &options,
                    .network = cluster(2, 1),
                    .sizes.weights = 1000000000 / sizeof(tally_real),
                    .pass = pass,
                    .buckets = 1};
    exchange_cost cost;

    job.network.link[TALLY_BETWEEN_NODES] = (tally_link_cost){latency, 8e-11, 0};
    expect_ok(cost_of_exchange(&job, 1, &cost));
    return cost.transfer.seconds;
}

/* TCP takes 0.6 ns per byte.  RDMA has no such cost, nor has a job whose CPU time does not count. */
Test(bench_cost, the_serial_work_of_tcp_limits_a_fast_link)
{
    cr_assert(epsilon_eq(dbl, fast_exchange_seconds(25e-6, 1), 0.6, 1e-3));
    cr_assert(epsilon_eq(dbl, fast_exchange_seconds(2e-6, 1), 0.08, 1e-3));
    cr_assert(epsilon_eq(dbl, fast_exchange_seconds(25e-6, 0), 0.08, 1e-3));
}
