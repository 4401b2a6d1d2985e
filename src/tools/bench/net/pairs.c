/* pairs.c — the table of pairs of `tally bench net`, and the simulation of their links. */

#include "tools/bench/net/pairs.h"

#include "base/text.h"
#include "comm/collective/cost.h"
#include "comm/nodes.h"

#include <math.h>
#include <stdio.h>

static const cli_column columns[] = {
    {"from",             "host",       4,   0           },
    {"to",               "host",       4,   0           },
    {"link",             "link",       -10, 0           },
    {"latency_us",       "latency us", 10,  2           },
    {"p90_us",           "p90 us",     9,   2           },
    {"p99_us",           "p99 us",     9,   2           },
    {"gb_per_s",         "one-way",    11,  CLI_BIT_RATE},
    {"two_way_gb_per_s", "two-way",    11,  CLI_BIT_RATE},
    {"messages_per_s",   "messages/s", 10,  0           },
    {NULL,               NULL,         0,   0           },
};

json_t *bench_pairs_write(const link_table *links, cli_style style)
{
    cli_table *t = &(cli_table){0};

    cli_table_open(t, style, columns);
    for (const link_pair *x = links->pairs; x < links->pairs + links->count; x++) {
        cli_table_number(t, x->from);
        cli_table_number(t, x->to);
        cli_table_text(t, x->from == x->to ? bench_link_name(BENCH_NODE, style)
                          : links->site[x->from] == links->site[x->to]
                              ? bench_link_name(BENCH_NETWORK, style)
                              : "other site");
        cli_table_number(t, 1e6 * x->figures.p50);
        cli_table_number(t, 1e6 * x->figures.p90);
        cli_table_number(t, 1e6 * x->figures.p99);
        cli_table_number(t, 1e-9 / x->figures.cost.beta);
        cli_table_number(t, 1e-9 * x->figures.two_way);
        cli_table_number(t, x->figures.message_rate);
    }
    return cli_table_take(t);
}

/* ---- the simulation ---- */

static int nodes_of_largest_site(const link_table *t)
{
    int max = 1;

    for (int s = 0; s < t->sites; s++) {
        int width = 0;

        for (int k = 0; k < t->nodes; k++)
            width += t->site[k] == s;
        if (width > max) max = width;
    }
    return max;
}

/* Whether the items are in consecutive groups of `width`, as the simulator places them. */
static bool is_blocked(const int *group, int count, int width)
{
    for (int i = 0; i < count; i++)
        if (group[i] != i / width) return false;
    return true;
}

static double ratio_at(tally_link_cost a, tally_link_cost b, double bytes)
{
    const double ratio =
        tally_message_seconds(a, bytes) / tally_message_seconds(b, bytes);

    return fmax(ratio, 1 / ratio);
}

/* The pair that differs most from its simulated link, if by more than 1.5 times; or NULL. */
static const link_pair *find_outlier(const link_table *t, int slow_node)
{
    const link_pair *outlier = NULL;
    double max = 1.5;

    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++) {
        tally_link_cost simulated =
            t->site[x->from] == t->site[x->to] ? t->within : t->between;

        if (x->from == slow_node || x->to == slow_node)
            simulated.beta = fmax(simulated.beta, t->hosts[slow_node].link.beta);
        const double ratio = fmax(ratio_at(x->figures.cost, simulated, 4 << 10),
                                  ratio_at(x->figures.cost, simulated, 4 << 20));

        if (!(ratio > max)) continue;
        max = ratio;
        outlier = x;
    }
    return outlier;
}

bench_simulation bench_simulation_of(const tally_comm *c, const link_table *t,
                                     const bench_link fits[BENCH_LINKS],
                                     tally_tcp_cost tcp, const tally_host_name *names)
{
    static const char *const suffix[BENCH_LINKS] = {"_node", ""};
    const tally_nodes *nodes = c->topology;
    const int width = nodes_of_largest_site(t), slow = link_table_slowest_host(t);
    const link_pair *outlier = find_outlier(t, slow);
    bench_simulation s = {0};
    size_t used = 0;

    tally_text_append(s.comm, sizeof s.comm, &used, "sim:ranks=%d,node=%d", c->size,
                      t->nodes == 1 ? 0 : nodes->most);
    for (int k = BENCH_LINKS - 1; k >= 0; k--)
        if (fits[k].measured)
            tally_text_append(s.comm, sizeof s.comm, &used, ",alpha%s=%.6g,beta%s=%.6g",
                              suffix[k], fits[k].alpha.median, suffix[k],
                              fits[k].beta.median);
    if (tcp.known)
        tally_text_append(s.comm, sizeof s.comm, &used,
                          ",tcp_message=%.2g,tcp_byte=%.2g", tcp.message, tcp.byte);
    if (t->sites > 1)
        tally_text_append(s.comm, sizeof s.comm, &used,
                          ",site=%d,alpha_site=%.3g,beta_site=%.3g", width,
                          t->between.alpha, t->between.beta);
    if (slow >= 0 && t->hosts[slow].link.beta > 1.5 * t->within.beta)
        tally_text_append(s.comm, sizeof s.comm, &used,
                          ",slow_node=%d,slow_factor=%.2g", slow,
                          t->hosts[slow].link.beta / t->within.beta);
    if (outlier)
        snprintf(
            s.mismatch, sizeof s.mismatch,
            "the simulation differs from the measured links, most of all between hosts %d and %d (%s and %s)",
            outlier->from, outlier->to, names[outlier->from].text,
            names[outlier->to].text);
    else if (!is_blocked(t->site, t->nodes, width) ||
             !is_blocked(nodes->node, c->size, nodes->most))
        snprintf(
            s.mismatch, sizeof s.mismatch,
            "the hosts or sites are unequal or interleaved; the simulation has equal "
            "ones of consecutive ranks");
    return s;
}
