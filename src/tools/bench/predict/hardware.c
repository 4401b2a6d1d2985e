/* hardware.c — prints the core and the links that a prediction assumes. */

#include "base/text.h"
#include "comm/measurement.h"
#include "tools/bench/predict/predict.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>

static const char *const link_names[TALLY_TIERS] = {"same node", "other node",
                                                    "other site"};

tally_network bench_largest_network(const bench_predictor *b)
{
    bench_cluster nominal = b->cluster;

    nominal.headers = 0;
    return bench_network_of(&nominal, (int)b->ranks.at[b->ranks.count - 1]);
}

const char *bench_rate_basis(const bench_predictor *b, double given)
{
    return !isnan(given) ? "" : b->plan.assumes_rates ? " (assumed)" : " (measured)";
}

/* Whether any two ranks are so far apart. */
static bool has_link(const bench_predictor *b, int k)
{
    if (k == TALLY_BETWEEN_SITES) return bench_largest_network(b).sites > 1;
    return b->cluster.node != (k == TALLY_WITHIN_NODE ? 1 : 0);
}

void bench_print_core(const bench_predictor *b)
{
    const bench_plan *p = &b->plan;

    printf(
        "a rank of %zu thread%s reaches %.1f GFLOP/s in matmul%s and %.1f GB/s from memory%s\n",
        p->threads, tally_text_plural(p->threads), p->core.products / 1e9,
        bench_rate_basis(b, b->job->given.core.products), p->core.memory / 1e9,
        bench_rate_basis(b, b->job->given.core.memory));
}

static bool assumes_one_thread(const bench_predictor *b)
{
    return b->plan.assumes_rates && b->plan.is_compute_given && b->plan.clock &&
           !b->job->strategies.request.resolved->threads &&
           isnan(b->job->given.core.memory);
}

json_t *bench_describe_limits(const bench_predictor *b)
{
    json_t *limits = json_array();
    cost_job job = b->plan.job;
    char rate[CLI_SCALED_MAX];

    job.network = bench_largest_network(b);
    const double tcp_beta = COST_BYTE_SECONDS / tally_ranks_per_node(&job.network);

    if (assumes_one_thread(b))
        json_array_append_new(
            limits,
            json_string(
                "limit: --compute does not set the threads, so one is assumed for encoding, decoding "
                "and the server's update, which slows async most; give your ranks' --threads"));
    if (!cost_uses_tcp(&job) || job.network.link[TALLY_BETWEEN_NODES].beta >= tcp_beta)
        return limits;
    json_array_append_new(
        limits,
        json_sprintf(
            "limit: TCP's CPU time of %g ns per byte, not the link, limits a host to %s; "
            "for RDMA give a --link that ends in ,rdma, or divide the work with --ranks-per-host",
            1e9 * COST_BYTE_SECONDS, cli_scaled(8 / tcp_beta, "bit/s", rate)));
    json_array_append_new(
        limits,
        json_string(
            "algorithms: chosen for the link alone, so on a faster link the vote and the all-reduce may "
            "send more bytes between hosts, which takes longer over TCP"));
    return limits;
}

static void print_limits(const bench_predictor *b)
{
    json_t *limits = bench_describe_limits(b);

    for (size_t i = 0; i < json_array_size(limits); i++)
        puts(json_string_value(json_array_get(limits, i)));
    json_decref(limits);
}

void bench_print_links(const bench_predictor *b)
{
    const bench_cluster *c = &b->cluster;
    const tally_network net = bench_largest_network(b);
    char time[CLI_QUANTITY_MOST], racks[TALLY_SLOW_TEXT_MAX];

    for (int k = 0; k < TALLY_TIERS; k++)
        if (has_link(b, k))
            printf("%s: alpha %s, beta %.4f ns per byte%s\n", link_names[k],
                   cli_words_seconds(net.link[k].alpha, time), 1e9 * net.link[k].beta,
                   c->given ? "" : " (measured)");
    if (net.nodes > 1 && b->job->stages == 1)
        puts(strategies_describe_transport(&b->job->strategies, &net));
    print_limits(b);
    if (net.racks.nodes)
        puts(tally_describe_racks(net.racks, net.link[TALLY_BETWEEN_NODES], racks));
    if (c->node)
        printf("%d rank%s per node%s\n\n", c->node,
               tally_text_plural((uint64_t)c->node),
               c->node == 1 ? "" : ", sharing one link");
    else
        puts("all ranks on one node\n");
}

json_t *bench_describe_links(const bench_predictor *b)
{
    const tally_network net = bench_largest_network(b);
    json_t *links = json_array();

    for (int k = 0; k < TALLY_TIERS; k++) {
        const tally_link_cost *l = &net.link[k];

        if (!has_link(b, k)) continue;
        json_array_append_new(links, json_pack("{s:s s:f s:f}", "link", link_names[k],
                                               "alpha_us", 1e6 * l->alpha,
                                               "beta_ns_per_byte", 1e9 * l->beta));
    }
    return links;
}
