/* pairs.c — measures the link of each pair of hosts, and prints the table. */

#include "tools/bench/pairs/pairs.h"

#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/nodes.h"
#include "tools/bench/bench.h"

enum { MAX_FULLY_PAIRED = 16 };

static const cli_column columns[] = {
    {"from",             "node",       4,   0           },
    {"to",               "node",       4,   0           },
    {"link",             "link",       -10, 0           },
    {"latency_us",       "latency us", 10,  2           },
    {"p90_us",           "p90 us",     9,   2           },
    {"p99_us",           "p99 us",     9,   2           },
    {"gb_per_s",         "one-way",    11,  CLI_BIT_RATE},
    {"two_way_gb_per_s", "two-way",    11,  CLI_BIT_RATE},
    {"messages_per_s",   "messages/s", 10,  0           },
    {NULL,               NULL,         0,   0           },
};

static tally_status list_pairs(bench_pairs *p, bool all)
{
    const size_t nodes = (size_t)p->nodes,
                 max = all ? nodes * nodes / 2 + 1 : 2 * nodes;

    p->at = tally_arena_allocate(&p->memory, max, sizeof *p->at);
    p->workspace = tally_arena_allocate(&p->memory, max, sizeof *p->workspace);
    p->site = tally_arena_allocate(&p->memory, nodes, sizeof *p->site);
    TALLY_TRY(tally_arena_check(&p->memory, "the pairs of %zu hosts", nodes));
    if (nodes == 1) p->at[p->count++] = (bench_pair){0};
    for (int a = 0; a < p->nodes; a++)
        for (int b = a + 1; b < p->nodes && (all || a == 0 || b == a + 1); b++)
            p->at[p->count++] = (bench_pair){.from = a, .to = b};
    return TALLY_OK;
}

static tally_status measure_pair(tally_comm *c, uint64_t rounds, bench_pair *pair)
{
    const int first = tally_nodes_rank(c->topology, pair->from, 0);
    const int second = tally_nodes_rank(c->topology, pair->to, pair->from == pair->to);
    bench_stream *s = &pair->stream;

    if (c->rank == second) TALLY_TRY(bench_stream_measure(c, first, rounds, s));
    if (c->rank != first) return bench_sleep_until_told(c, first, s, sizeof *s);
    TALLY_TRY(bench_stream_measure(c, second, rounds, s));
    for (int r = 0; r < c->size; r++)
        if (r != first) TALLY_TRY(tally_send(c, r, BENCH_TAG, s, sizeof *s));
    return TALLY_OK;
}

tally_status bench_pairs_measure(bench_pairs *p, tally_comm *c, uint64_t rounds,
                                 bool all)
{
    size_t bytes = SIZE_MAX;

    if (c->ops->spend) rounds = 1; /* the simulator has no noise */
    TALLY_TRY(tally_agree(c, tally_comm_explore(c)));
    p->nodes = c->topology->count;
    TALLY_TRY(tally_agree(c, list_pairs(p, all || p->nodes <= MAX_FULLY_PAIRED)));
    for (size_t i = 0; i < p->count; i++) {
        TALLY_TRY(measure_pair(c, rounds, &p->at[i]));
        bytes = tally_min(bytes, p->at[i].stream.bytes);
    }
    bench_sites_find(p);
    return bench_stream_bisection(c, bytes, rounds, &p->bisection);
}

void bench_pairs_write(const bench_pairs *p, cli_table *t, cli_style style)
{
    cli_table_open(t, style, columns);
    for (const bench_pair *x = p->at; x < p->at + p->count; x++) {
        cli_table_number(t, x->from);
        cli_table_number(t, x->to);
        cli_table_text(t, x->from == x->to                     ? "same node"
                          : p->site[x->from] == p->site[x->to] ? "other node"
                                                               : "other site");
        cli_table_number(t, 1e6 * x->stream.link.alpha);
        cli_table_number(t, 1e6 * x->stream.p90);
        cli_table_number(t, 1e6 * x->stream.p99);
        cli_table_number(t, 1e-9 / x->stream.link.beta);
        cli_table_number(t, 1e-9 * x->stream.two_way);
        cli_table_number(t, x->stream.message_rate);
    }
}
