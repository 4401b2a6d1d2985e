/* assumptions.c — the computation and the links that a prediction assumes, in a line each. */

#include "base/digits.h"
#include "base/text.h"
#include "comm/measurement.h"
#include "tools/bench/predict/predict.h"
#include "tools/console/words.h"

tally_network bench_largest_network(const bench_predictor *b, size_t link)
{
    bench_cluster nominal = b->clusters[link];

    nominal.headers = 0;
    return bench_network_of(&nominal, (int)b->ranks.at[b->ranks.count - 1]);
}

static void assume_compute(const bench_predictor *b, strategies_table *t)
{
    const bench_plan *p = &b->plan;

    strategies_assume(
        t, "compute: %s for %.0f samples (%s); %zu thread%s%s: %s GFLOP/s, %s GB/s",
        CLI_SECONDS(p->compute), p->batch, bench_compute_basis(p), p->threads,
        tally_text_plural(p->threads),
        t->job->request.resolved->threads ? "" : " (see --threads)",
        TALLY_DIGITS(bench_flops(p) / 1e9, 3), TALLY_DIGITS(p->core.memory / 1e9, 3));
}

static void assume_gpu(const bench_predictor *b, strategies_table *t)
{
    const bench_gpu *gpu = &b->job->given.gpu;

    json_object_set_new(t->result, "gpu",
                        json_pack("{s:f s:f}", "pcie_gb_per_s", gpu->pcie / 1e9,
                                  "memory_gb_per_s", gpu->memory / 1e9));
    strategies_assume(
        t, "GPU: %s for %.0f samples, PCIe %g GB/s (given); memory %g GB/s (%s)",
        CLI_SECONDS(b->plan.compute), b->plan.batch, gpu->pcie / 1e9, gpu->memory / 1e9,
        b->job->gpu_memory_words ? "given" : "see --gpu-memory");
    strategies_assume(t, "host: %zu thread%s, %s GB/s", b->plan.threads,
                      tally_text_plural(b->plan.threads),
                      TALLY_DIGITS(b->plan.core.memory / 1e9, 3));
    strategies_assume(t, BENCH_NCCL
                      ": predicted at the full rate of the links, without CPU time");
}

/* Among several links, the line describes the fastest that uses TCP. */
static void assume_transport(const bench_predictor *b, strategies_table *t)
{
    tally_network net = bench_largest_network(b, 0);
    bool has_rdma = false;

    for (size_t k = 0; k < b->job->link_count; k++) {
        const tally_network other = bench_largest_network(b, k);

        has_rdma |= !tally_network_uses_tcp(&other);
        if (tally_network_uses_tcp(&other) &&
            (!tally_network_uses_tcp(&net) ||
             other.link[TALLY_BETWEEN_NODES].beta < net.link[TALLY_BETWEEN_NODES].beta))
            net = other;
    }
    if (t->job->bare || net.nodes == 1 || !tally_network_uses_tcp(&net)) {
        strategies_assume_transport(t, &net);
        return;
    }
    const double byte = tally_network_tcp_cost(&net).byte;
    const double beta = 2 * byte / tally_ranks_per_node(&net);
    const bool limits = beta > net.link[TALLY_BETWEEN_NODES].beta;

    json_object_set_new(t->result, "transport", json_string("tcp"));
    strategies_assume(t, "transport: %sTCP%s: %s ns of CPU per byte (%s) %s%s",
                      has_rdma ? "RDMA or " : "",
                      net.protocol || has_rdma ? "" : " (assumed)",
                      TALLY_DIGITS(1e9 * byte, 2),
                      b->clusters->given || b->comm->ops->spend ? "--comm.tcp_byte"
                      : net.tcp.known                           ? "measured"
                                                                : "assumed",
                      limits ? "limits a host to " : "at each end",
                      limits ? CLI_SCALED(8 / beta, "bit/s") : "");
}

void bench_assume(const bench_predictor *b, strategies_table *t)
{
    const tally_network *net = &t->network;
    const int ranks = tally_ranks_per_node(net);
    char racks[TALLY_SLOW_TEXT_MAX];

    json_object_set_new(t->result, "threads",
                        json_integer((json_int_t)b->plan.threads));
    if (cost_has_gpu(&b->plan.job))
        assume_gpu(b, t);
    else
        assume_compute(b, t);
    if (b->job->link_count > 1)
        strategies_assume(t, "links: as in the table, with %d rank%s per host", ranks,
                          tally_text_plural((uint64_t)ranks));
    else
        strategies_assume_links(t, b->clusters->given ? "given" : "measured");
    if (net->racks.nodes)
        strategies_assume(
            t, "switch: %s",
            tally_describe_racks(net->racks, net->link[TALLY_BETWEEN_NODES], racks));
    if (b->job->stages == 1) assume_transport(b, t);
}

json_t *bench_describe_links(const bench_predictor *b)
{
    static const char *const names[TALLY_TIERS] = {"same node", "other node",
                                                   "other site"};
    const int node = b->clusters->node;
    json_t *links = json_array();

    for (size_t i = 0; i < b->job->link_count; i++) {
        const tally_network net = bench_largest_network(b, i);
        const bool exists[TALLY_TIERS] = {!i && node != 1, node != 0,
                                          !i && net.sites > 1};

        for (int k = 0; k < TALLY_TIERS; k++)
            if (exists[k])
                json_array_append_new(
                    links, json_pack("{s:s s:f s:f}", "link", names[k], "alpha_us",
                                     1e6 * net.link[k].alpha, "beta_ns_per_byte",
                                     1e9 * net.link[k].beta));
    }
    return links;
}
