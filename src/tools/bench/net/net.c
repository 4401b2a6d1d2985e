/* net.c — `tally bench net`: who sits where, and what a message costs between them.
 *
 *     places   a row a rank: host, processors it may run on, NUMA domains of those
 *     sizes    a row a class of links and size: one way, and what the line says
 *     links    a row a class: alpha, beta, how far the line is off
 *     pairs    a row per pair of hosts: latency, bandwidths, message rate
 *     training the links by which a run chooses its algorithms (comm/measurement.c)
 *
 * and the comm of `tally train --comm` that simulates these links.
 *
 * The fit leaves out slow hosts.  A pair's rate is the best of --rounds.  Above 16 hosts, each is
 * paired only with the first and the next, unless --all-pairs is given.  At the end, half of the
 * ranks send to the other half at once, which reveals a shared link. */

#include "base/scalar.h"
#include "base/text.h"
#include "comm/measurement.h"
#include "comm/transport/mpi/transport.h"
#include "tools/bench/net/pairs.h"
#include "tools/bench/sweep.h"
#include "tools/console/json.h"
#include "tools/console/places.h"
#include "tools/console/words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_FULLY_PAIRED = 16 };

typedef struct job {
    const char *round_words;
    const char *table; /* of CSV; NULL: links */
    bench_sweep sweep;
    bool all_pairs;
    uint64_t rounds;
    bench_call call;
} job;

typedef struct net {
    const job *job;
    tally_comm *comm;
    bool simulated;
    cli_place *places; /* owned: one a rank */
    bench_link links[BENCH_LINKS];
    link_survey survey;
    tally_host_name *names; /* owned: one per node */
    double bisection;       /* bytes per second */
    tally_tcp_cost tcp;
    bench_simulation sim;
} net;

static const cli_column size_columns[] = {
    {"link",      "link",      -10, 0           },
    {"bytes",     "bytes",     10,  0           },
    {"least_us",  "min us",    10,  2           },
    {"median_us", "median us", 10,  2           },
    {"most_us",   "max us",    10,  2           },
    {"gb_per_s",  "bandwidth", 11,  CLI_BIT_RATE},
    {"line_us",   "fitted us", 10,  2           },
    {NULL,        NULL,        0,   0           },
};

static const cli_column link_columns[] = {
    {"link",                   "link",         -10, 0           },
    {"pairs",                  "pairs",        6,   0           },
    {"measured",               "measured",     8,   0           },
    {"alpha_us",               "alpha us",     10,  3           },
    {"alpha_least_us",         "min",          10,  3           },
    {"alpha_most_us",          "max",          10,  3           },
    {"beta_ns_per_byte",       "beta ns/byte", 12,  4           },
    {"beta_least_ns_per_byte", "min",          9,   4           },
    {"beta_most_ns_per_byte",  "max",          9,   4           },
    {"gb_per_s",               "bandwidth",    11,  CLI_BIT_RATE},
    {"misfit",                 "misfit",       7,   2           },
    {NULL,                     NULL,           0,   0           },
};

static const cli_column training_columns[] = {
    {"link",     "link",      -10, 0           },
    {"alpha_us", "alpha us",  10,  2           },
    {"gap_us",   "gap us",    8,   2           },
    {"gb_per_s", "bandwidth", 11,  CLI_BIT_RATE},
    {NULL,       NULL,        0,   0           },
};

/* ---- the tables ---- */

static json_t *write_sizes(const net *b, cli_style style)
{
    cli_table *t = &(cli_table){0};
    const cli_sizes *sizes = &b->job->sweep.sizes;

    cli_table_open(t, style, size_columns);
    for (int k = 0; k < BENCH_LINKS; k++) {
        const bench_link *l = &b->links[k];

        for (size_t i = 0; i < sizes->count && l->measured; i++) {
            double bytes = (double)sizes->at[i];

            cli_table_text(t, bench_link_name((bench_link_class)k, style));
            cli_table_number(t, bytes);
            bench_write_times(t, l->at[i]);
            cli_table_number(t, bytes / l->at[i].median / 1e9);
            cli_table_number(t, 1e6 * (l->alpha.median + bytes * l->beta.median));
        }
    }
    return cli_table_take(t);
}

static void write_spread(cli_table *t, double unit, bench_times times)
{
    cli_table_number(t, unit * times.median);
    cli_table_number(t, unit * times.least);
    cli_table_number(t, unit * times.most);
}

static json_t *write_links(const net *b, cli_style style)
{
    cli_table *t = &(cli_table){0};

    cli_table_open(t, style, link_columns);
    for (int k = 0; k < BENCH_LINKS; k++) {
        const bench_link *l = &b->links[k];

        if (!l->measured) continue;
        cli_table_text(t, bench_link_name((bench_link_class)k, style));
        cli_table_number(t, l->pairs);
        cli_table_number(t, l->measured);
        write_spread(t, 1e6, l->alpha);
        write_spread(t, 1e9, l->beta);
        cli_table_number(t, 1e-9 / l->beta.median);
        cli_table_number(t, l->misfit);
    }
    return cli_table_take(t);
}

static void write_training_link(cli_table *t, const char *name, tally_link_cost link)
{
    cli_table_text(t, name);
    cli_table_number(t, 1e6 * link.alpha);
    cli_table_number(t, 1e6 * link.gap);
    cli_table_number(t, 1e-9 / link.beta);
}

static json_t *write_training(const net *b, cli_style style)
{
    const tally_network n = tally_network_of(b->comm);
    cli_table *t = &(cli_table){0};

    cli_table_open(t, style, training_columns);
    if (n.ranks > n.nodes)
        write_training_link(t, bench_link_name(BENCH_NODE, style),
                            n.link[TALLY_WITHIN_NODE]);
    if (n.nodes > n.sites)
        write_training_link(t, bench_link_name(BENCH_NETWORK, style),
                            n.link[TALLY_BETWEEN_NODES]);
    if (n.sites > 1) write_training_link(t, "other site", n.link[TALLY_BETWEEN_SITES]);
    return cli_table_take(t);
}

static void print_pairs(net *b)
{
    const link_table *p = &b->survey.table;

    bench_pairs_write(p, CLI_TEXT);
    printf("\nhalf of the ranks to the other half, at once: %s in total\n",
           CLI_SCALED(8 * b->bisection, "bit/s"));
    for (int s = 0; s < p->sites && p->nodes > 1; s++) {
        printf("hosts of site %d:", s);
        for (int k = 0; k < p->nodes; k++)
            if (p->site[k] == s) printf(" %d (%s)", k, b->names[k].text);
        putchar('\n');
    }
}

static void print_training(net *b)
{
    const tally_network n = tally_network_of(b->comm);

    printf("\ntraining would choose its algorithms for %d site%s and these links:\n",
           n.sites, tally_text_plural((uint64_t)n.sites));
    write_training(b, CLI_TEXT);
    if (n.slow.count)
        printf("a collective waits for the slowest host, %s\n", n.slow.name);
}

static void print_text(net *b)
{
    printf("%s%s\n", bench_describe_ranks(b->comm, (char[BENCH_RANKS_TEXT_MAX]){0}),
           b->simulated ? "; simulated: times are from a virtual clock" : "");
    bench_print_transport(b->comm);
    putchar('\n');
    cli_places_write(CLI_TEXT, b->comm, b->places);
    putchar('\n');
    write_sizes(b, CLI_TEXT);
    putchar('\n');
    write_links(b, CLI_TEXT);
    printf(
        "\nmedian, min and max of %llu rounds; misfit: largest deviation from alpha + beta * bytes\n\n",
        (unsigned long long)b->job->rounds);
    print_pairs(b);
    print_training(b);
    printf("\n%s links, simulated: --comm %s\n",
           *b->sim.mismatch ? "similar" : "the same", b->sim.comm);
    if (*b->sim.mismatch) puts(b->sim.mismatch);
    for (int k = 0; k < BENCH_LINKS; k++)
        if (!b->links[k].measured)
            printf(
                "no two ranks are on %s: the simulator uses its default alpha and beta for that link\n",
                k == BENCH_NODE ? "the same host" : "different hosts");
}

static void print_csv(net *b)
{
    const char *table = b->job->table;

    if (table && strcmp(table, "places") == 0)
        cli_places_write(CLI_CSV, b->comm, b->places);
    else if (table && strcmp(table, "sizes") == 0)
        write_sizes(b, CLI_CSV);
    else if (table && strcmp(table, "pairs") == 0)
        bench_pairs_write(&b->survey.table, CLI_CSV);
    else if (table && strcmp(table, "training") == 0)
        write_training(b, CLI_CSV);
    else
        write_links(b, CLI_CSV);
}

static tally_status print_json(net *b)
{
    const link_table *t = &b->survey.table;
    json_t *sites = json_array(), *slow = json_array();

    for (int k = 0; k < t->nodes; k++) {
        json_array_append_new(sites, json_integer(t->site[k]));
        if (t->hosts[k].is_slow)
            json_array_append_new(slow, json_string(b->names[k].text));
    }
    json_t *json = json_pack(
        "{s:s s:i s:i s:s s:b s:I s:s s:o s:o s:s s:o s:o s:o s:o s:i s:s? s:o s:o}",
        "bench", "net", "ranks", b->comm->size, "hosts", t->nodes, "comm",
        b->comm->ops->about.name, "simulated", (int)b->simulated, "rounds",
        (json_int_t)b->job->rounds, "sim", b->sim.comm, "places",
        cli_places_write(CLI_JSON, b->comm, b->places), "sizes",
        write_sizes(b, CLI_JSON), "transport", tally_transport_of(b->comm).name,
        "pairs", bench_pairs_write(t, CLI_JSON), "site_of_node", sites,
        "bisection_gb_per_s", cli_json_number(b->bisection / 1e9), "training",
        write_training(b, CLI_JSON), "training_sites", tally_network_of(b->comm).sites,
        "sim_mismatch", *b->sim.mismatch ? b->sim.mismatch : NULL, "slow_hosts", slow,
        "rows", write_links(b, CLI_JSON));

    return json ? cli_json_print(json)
                : TALLY_FAIL(MEMORY, "no memory for the table as JSON");
}

/* ---- the whole ---- */

static void warn_of_slow_hosts(const net *b)
{
    const link_table *t = &b->survey.table;
    char text[TALLY_SLOW_TEXT_MAX];

    for (int k = 0; k < t->nodes; k++)
        if (t->hosts[k].is_slow)
            fprintf(stderr, "tally: warning: %s\n",
                    tally_describe_slow_host(b->names[k].text, t->hosts[k].link,
                                             t->within, text));
}

static tally_status measure(net *b)
{
    const job *j = b->job;
    const link_table *t = &b->survey.table;
    const size_t repeats =
        b->simulated ? 1 : j->rounds; /* the simulator has no noise */
    size_t bytes = SIZE_MAX;

    TALLY_TRY(tally_network_survey(b->comm, &b->survey));
    TALLY_TRY(link_survey_extend(
        &b->survey, j->all_pairs || t->nodes <= MAX_FULLY_PAIRED, repeats));
    for (size_t i = 0; i < t->count; i++)
        bytes = tally_min(bytes, t->pairs[i].figures.burst_bytes);
    TALLY_TRY(link_probe_bisection(&b->survey.probe, bytes, repeats, &b->bisection));
    TALLY_TRY(tally_network_measure_tcp(b->comm, &b->tcp));
    return bench_fit_links(b->comm, t, &j->sweep.sizes, j->rounds, b->links);
}

static tally_status run(net *b)
{
    const job *j = b->job;

    if (b->comm->size == 1)
        return TALLY_FAIL(OPTION, "one rank has no links to measure; start more, as in "
                                  "tally launch -n 2 bench net");
    TALLY_TRY(measure(b));
    TALLY_TRY(cli_places_gather(b->comm, &b->places));
    TALLY_TRY(tally_gather_host_names(b->comm, &b->names));
    if (b->comm->rank != 0) return TALLY_OK;
    b->sim = bench_simulation_of(b->comm, &b->survey.table, b->links, b->tcp, b->names);
    warn_of_slow_hosts(b);
    if (j->call.json) return print_json(b);
    if (j->call.csv)
        print_csv(b);
    else
        print_text(b);
    return TALLY_OK;
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    net b = {.job = context, .comm = c, .simulated = c->ops->spend != NULL};
    tally_status status = run(&b);

    link_survey_close(&b.survey);
    free(b.names);
    free(b.places);
    return status;
}

/* A CSV holds one table, text and JSON hold all. */
static tally_status check_table(const job *j)
{
    static const char *const tables[] = {"links", "sizes", "places", "pairs",
                                         "training"};

    if (!j->table) return TALLY_OK;
    if (!j->call.csv)
        return TALLY_FAIL(OPTION,
                          "table=%s needs --csv; the other formats show all tables",
                          j->table);
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        if (strcmp(j->table, tables[i]) == 0) return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "table=%s is not one of links|sizes|places|pairs|training", j->table);
}

static bool differ(const cli_sizes *sizes)
{
    for (size_t i = 1; i < sizes->count; i++)
        if (sizes->at[i] != sizes->at[0]) return true;
    return false;
}

static tally_status read_values(void *context, const settings *given)
{
    job *j = context;

    (void)given;
    TALLY_TRY(bench_sweep_read(&j->sweep));
    if (!differ(&j->sweep.sizes))
        return TALLY_FAIL(
            OPTION,
            "sizes=%s: the fit needs at least two different sizes, as in 8,1MiB",
            j->sweep.size_text);
    TALLY_TRY(
        cli_sizes_count("rounds", j->round_words, 1, LINK_MAX_REPEATS, &j->rounds));
    return check_table(j);
}

static const bench_topic topic = {
    .command = "tally bench net",
    .about =
        "Measures latency (alpha, seconds) and inverse bandwidth (beta, seconds per byte) by\n"
        "ping-pong, within a host and between hosts. For each pair of hosts it adds percentiles,\n"
        "one-way and two-way bandwidth and the message rate. Also prints the placement of each\n"
        "rank, the sites, the slow hosts, the links that training would assume, and the --comm\n"
        "value that simulates these links, with TCP's CPU time per message and byte.\n",
    .examples = "  tally launch -n 2 bench net\n"
                "  tally cluster mpirun -n 4 tally bench net --rounds 3\n"
                "  tally bench net --comm sim:ranks=8,node=4,alpha=20e-6,beta=1e-9\n",
    .read = read_values,
    .run = on_rank,
};

tally_status bench_net(cli_failure *failure, int count, char *const *words)
{
    job j = {
        .sweep.size_text = "8,1KiB..4MiB",
        .round_words = "5",
        .call = {&topic, failure, count, words, "auto"}
    };
    const cli_flag flags[] = {
        {"sizes",     &j.sweep.size_text, NULL,         "SIZES",
         "message sizes, as for tally bench exchange (8,1KiB..4MiB)"                                     },
        {"rounds",    &j.round_words,     NULL,         "N",     "measurements of each pair of ranks (5)"},
        {"comm",      &j.call.comm,       NULL,         "NAME",  "communication backend (auto)"          },
        {"table",     &j.table,           NULL,         "TABLE",
         "table that --csv prints: links, sizes, places, pairs or training (links)"                      },
        {"all-pairs", NULL,               &j.all_pairs, NULL,
         "measure every pair of hosts, also above 16 hosts"                                              },
        BENCH_FACTOR_FLAG(j.sweep),
        BENCH_TIMEOUT_FLAG(&j.call.timeout_words),
        CLI_NETWORK_FLAGS(j.call.network),
        BENCH_LAST_FLAGS(j.call),
    };

    return bench_launch(&j.call, flags, &j);
}
