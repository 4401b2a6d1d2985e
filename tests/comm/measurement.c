/* The measurement finds the links of a simulated network, and collectives follow them. */

#include "comm/measurement.h"

#include "comm/collective/cost.h"
#include "comm/comm.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static tally_status forget_and_measure(tally_comm *c, void *found)
{
    tally_network net = tally_network_of(c);

    net.known = false;
    net.slow = (tally_slow_hosts){0};
    net.link[TALLY_BETWEEN_NODES] = net.link[TALLY_BETWEEN_SITES] =
        (tally_link_cost){0};
    expect_ok(tally_network_set(c, &net, NULL));
    expect_ok(tally_network_measure(c));
    cr_assert(eq(u64, c->traffic[TALLY_CONTROL].bytes_sent, 0));
    cr_assert(lt(dbl, tally_now(c), 1.5));
    if (c->rank == c->size - 1) *(tally_network *)found = tally_network_of(c);
    return TALLY_OK;
}

static void expect_link(tally_link_cost found, double alpha, double beta)
{
    cr_assert(epsilon_eq(dbl, found.alpha, alpha, 0.02 * alpha));
    cr_assert(epsilon_eq(dbl, found.beta, beta, 0.05 * beta));
}

Test(measurement, finds_latency_bandwidth_and_the_cost_of_a_message)
{
    tally_network net;

    expect_ok(tally_launch("sim:ranks=6,node=2,alpha=20e-3,beta=8e-8,gap=2e-5",
                           forget_and_measure, &net));
    cr_assert(net.known && net.sites == 1);
    expect_link(tally_network_slowest(&net), 20e-3, 8e-8);
    cr_assert(epsilon_eq(dbl, tally_network_slowest(&net).gap, 2e-5, 1e-6));
}

Test(measurement, finds_sites)
{
    tally_network net;

    expect_ok(tally_launch("sim:ranks=7,site=3", forget_and_measure, &net));
    cr_assert(eq(int, net.sites, 3));
    expect_link(net.link[TALLY_BETWEEN_NODES], 50e-6, 8e-9);
    expect_link(net.link[TALLY_BETWEEN_SITES], 20e-3, 8e-8);
}

static void expect_slow_host(const char *layout, int node, double beta, int sites)
{
    char comm[128], name[16];
    tally_network net;

    snprintf(comm, sizeof comm, "sim:%s,beta=%g,gap=0,slow_node=%d,slow_factor=4",
             layout, beta, node);
    snprintf(name, sizeof name, "sim-%d", node);
    expect_ok(tally_launch(comm, forget_and_measure, &net));
    cr_assert(net.sites == sites && net.slow.count == 1 && net.slow.first == node, "%s",
              comm);
    cr_assert(eq(str, net.slow.name, name));
    cr_assert(epsilon_eq(dbl, net.link[TALLY_BETWEEN_NODES].beta, 4 * beta, 0.2 * beta),
              "%s", comm);
    cr_assert(epsilon_eq(dbl, net.slow.healthy.beta, beta, 0.05 * beta), "%s", comm);
}

Test(measurement, names_the_slow_one_of_64_hosts_wherever_it_stands)
{
    /* The schedule differs only by parity and near the ends. */
    static const int nodes[] = {0, 1, 2, 3, 31, 32, 60, 61, 62, 63};

    for (size_t i = 0; i < sizeof nodes / sizeof *nodes; i++)
        expect_slow_host("ranks=64", nodes[i], 8e-9, 1);
}

Test(measurement, names_a_slow_host_among_few_uneven_or_fast_ones)
{
    for (int node = 0; node < 3; node++) {
        expect_slow_host("ranks=5,node=2", node, 8e-9, 1);
        expect_slow_host("ranks=4", node, 8e-11, 1);
    }
}

Test(measurement, tells_a_slow_host_from_a_site)
{
    tally_network net;

    for (int node = 0; node < 8; node++) {
        expect_slow_host("ranks=8,site=4,alpha_site=6e-3", node, 8e-9, 2);
        expect_slow_host("ranks=8,site=4,alpha_site=5e-5", node, 8e-9, 2);
    }
    for (int node = 0; node < 6; node++)
        expect_slow_host("ranks=6,site=3,alpha_site=6e-3", node, 8e-9, 2);
    expect_ok(tally_launch("sim:ranks=4,site=3", forget_and_measure, &net));
    cr_assert(net.sites == 2 && net.slow.count == 0);
}

/* Messages between two ranks, of which -1 is any, take ten times as long in the first rounds. */
static struct fault {
    int from, to, rounds;
} fault;

static thread_local const tally_comm_ops *simulator;
static thread_local link_survey survey;

static tally_status send_with_fault(tally_comm *c, int to, int tag, const void *p,
                                    size_t n, tally_request *r)
{
    if ((fault.from < 0 || fault.from == c->rank) && (fault.to < 0 || fault.to == to) &&
        survey.rounds < fault.rounds)
        simulator->spend(c, 8e-8 * (double)n);
    return simulator->isend(c, to, tag, p, n, r);
}

static void expect_only_slow_host(int node)
{
    for (int k = 0; k < survey.table.nodes; k++)
        cr_assert(survey.table.hosts[k].is_slow == (k == node),
                  "host %d, from %d to %d", k, fault.from, fault.to);
    cr_assert(survey.table.sites == 1 && !link_table_slow_pair(&survey.table));
}

static tally_status survey_with_fault(tally_comm *c, void *slow_node)
{
    tally_comm_ops ops = *c->ops;

    simulator = c->ops;
    ops.isend = send_with_fault;
    c->ops = &ops;
    expect_ok(link_survey_open(&survey, c));
    expect_only_slow_host(*(int *)slow_node);
    expect_ok(link_survey_extend(&survey, true, 1));
    expect_only_slow_host(*(int *)slow_node);
    link_survey_close(&survey);
    c->ops = simulator;
    return TALLY_OK;
}

Test(measurement, names_a_host_that_is_slow_in_one_direction)
{
    for (int node = 0; node < 5; node++) {
        fault = (struct fault){node, -1, 100};
        expect_ok(tally_launch("sim:ranks=5", survey_with_fault, &node));
        fault = (struct fault){-1, node, 100};
        expect_ok(tally_launch("sim:ranks=5", survey_with_fault, &node));
    }
}

Test(measurement, one_disturbed_pair_changes_no_finding)
{
    fault = (struct fault){0, 1, 1};
    expect_ok(tally_launch("sim:ranks=4", survey_with_fault, &(int){-1}));
    expect_ok(tally_launch("sim:ranks=4,slow_node=2,slow_factor=10", survey_with_fault,
                           &(int){2}));
}

static tally_status count_rounds(tally_comm *c, void *rounds)
{
    link_survey s = {0};

    expect_ok(link_survey_open(&s, c));
    if (c->rank == 0) *(int *)rounds = s.rounds;
    link_survey_close(&s);
    return TALLY_OK;
}

Test(measurement, many_hosts_take_few_rounds)
{
    int rounds;

    expect_ok(tally_launch("sim:ranks=200", count_rounds, &rounds));
    cr_assert(eq(int, rounds, 2));
    expect_ok(tally_launch("sim:ranks=200,slow_node=77,slow_factor=10", count_rounds,
                           &rounds));
    cr_assert(le(int, rounds, 5));
}

static tally_status split_at_slow_host(tally_comm *c, void *context)
{
    const tally_network all = tally_network_of(c),
                        healthy = tally_network_healthy(&all);
    tally_comm *half;

    (void)context;
    cr_assert(lt(dbl, 3.9 * tally_cost_all_reduce(&healthy, 1 << 24, 1).seconds,
                 tally_cost_all_reduce(&all, 1 << 24, 1).seconds));
    expect_ok(tally_comm_split(c, c->rank / 2, c->rank, &half));
    const tally_network net = tally_network_of(half);

    expect_link(tally_network_slowest(&net), 50e-6, c->rank < 2 ? 8e-9 : 32e-9);
    cr_assert(c->rank < 2 ? net.slow.count == 0 : net.slow.first == 1);
    tally_comm_close(half);
    return TALLY_OK;
}

Test(measurement, a_slow_host_slows_only_the_collectives_that_include_it)
{
    expect_ok(tally_launch("sim:ranks=4,slow_node=3,slow_factor=4", split_at_slow_host,
                           NULL));
}

static tally_status measure_briefly(tally_comm *c, void *found)
{
    TALLY_TRY(forget_and_measure(c, found));
    cr_assert(lt(dbl, tally_now(c), 16e-3)); /* simulated; as long as 2 MB take */
    return TALLY_OK;
}

Test(measurement, occupies_a_gigabit_link_briefly)
{
    tally_network net;

    expect_ok(tally_launch("sim:ranks=2,alpha=50e-6,beta=8e-9,gap=2e-6",
                           measure_briefly, &net));
    expect_link(tally_network_slowest(&net), 50e-6, 8e-9);
}

Test(measurement, the_variable_replaces_it)
{
    tally_network net;

    setenv("TALLY_LINK", "10Mbit,0.5s", 1);
    expect_ok(tally_launch("sim:ranks=2", forget_and_measure, &net));
    expect_link(tally_network_slowest(&net), 0.5, 8e-7);
    unsetenv("TALLY_LINK");
}

Test(measurement, a_link_needs_a_bandwidth_and_a_latency_with_units)
{
    static const char *const bad[] = {"",
                                      "100,20ms",
                                      "0mbit,1ms",
                                      "1gbit,-1ms",
                                      "nanbit,1ms",
                                      "1gbit,1ms,1us",
                                      "20ms,100mbit",
                                      "1gbit,1ms,",
                                      "1gbit,1ms,tcp,tcp",
                                      "gbit,1ms",
                                      "25g,1ms"};
    static const char *const no_latency[] = {"1gbit", "1gbit,", "1gbit,20", "1gbit,ms",
                                             "1gbit,tcp"};
    tally_link_cost link;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        expect_fail(tally_link_cost_parse("--link", bad[i], &link), OPTION,
                    "such as 100mbit,20ms");
    for (size_t i = 0; i < sizeof no_latency / sizeof *no_latency; i++)
        expect_fail(
            tally_link_cost_parse("--link", no_latency[i], &link), OPTION,
            "1gbit,25us for Ethernet with TCP, 1gbit,2us for RDMA or 1gbit,20ms between sites");
}

Test(measurement, a_link_has_the_usual_spellings)
{
    static const char *const same[] = {
        "24gbit,2us",      "24Gbit/s,2us", "24 Gbit/s, 2 µs", "24Gbps,2000ns",
        "24Gb/s,0.002ms",  "24GBIT,2US",   "3GB/s,2us",       "3000MBps,2us",
        "0.024Tbit/s,2us", "24e9bit,2e-6s"};
    tally_link_cost link;

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        expect_ok(tally_link_cost_parse("--link", same[i], &link));
        cr_assert(epsilon_eq(dbl, link.beta * 3e9, 1, 1e-9), "%s", same[i]);
        cr_assert(epsilon_eq(dbl, link.alpha, 2e-6, 1e-15), "%s", same[i]);
    }
}

static bool uses_tcp(const char *link)
{
    tally_network net = {0};

    expect_ok(tally_network_parse("--link", link, &net));
    return tally_network_uses_tcp(&net);
}

Test(measurement, the_latency_selects_the_protocol_unless_it_is_named)
{
    cr_assert(uses_tcp("25gbit,10us") && uses_tcp("25gbit,2us,TCP"));
    cr_assert(not(uses_tcp("25gbit,9us")));
    cr_assert(not(uses_tcp("25gbit,50us,rdma")));
}

static tally_status split_twice(tally_comm *c, void *context)
{
    tally_comm *across, *inside;

    (void)context;
    expect_ok(tally_comm_split(c, c->rank % 2, c->rank, &across));
    expect_ok(tally_comm_split(c, c->rank / 2, c->rank, &inside));
    cr_assert(tally_network_has_latency(across));
    cr_assert(tally_network_of(inside).known && !tally_network_has_latency(inside));
    tally_comm_close(across);
    tally_comm_close(inside);
    return TALLY_OK;
}

Test(measurement, a_split_inherits_the_links_of_its_ranks)
{
    expect_ok(tally_launch("sim:ranks=4,site=2", split_twice, NULL));
}

static tally_status gather_ranks(tally_comm *c, void *seconds)
{
    tally_gather g;

    expect_ok(tally_gather_open(&g, c, TALLY_USER, 0, sizeof c->rank));
    expect_ok(tally_gather_start(&g, &c->rank));
    expect_ok(tally_gather_wait(&g));
    for (int r = 0; r < c->size; r++)
        cr_assert(eq(int, ((const int *)(void *)g.all)[r], r));
    *(double *)seconds = fmax(*(double *)seconds, tally_now(c));
    tally_gather_close(&g);
    return TALLY_OK;
}

/* With messages of 1 s each, one hop would take 45 s, and 6 rounds 30 s. */
Test(measurement, small_records_take_one_hop_unless_messages_cost_more)
{
    double one = 0, few = 0;

    expect_ok(tally_launch("sim:ranks=41,alpha=5", gather_ranks, &one));
    cr_assert(lt(dbl, one, 5.01));
    expect_ok(tally_launch("sim:ranks=41,alpha=5,gap=1", gather_ranks, &few));
    cr_assert(lt(dbl, few, 21.01));
}
