/* The measurement finds the links of a simulated network, and collectives follow them. */

#include "comm/measurement.h"

#include "comm/comm.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

static tally_status forget_and_measure(tally_comm *c, void *found)
{
    tally_network net = tally_network_of(c);

    net.known = false;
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

static tally_status measure_briefly(tally_comm *c, void *found)
{
    TALLY_TRY(forget_and_measure(c, found));
    cr_assert(lt(dbl, tally_now(c), 16e-3)); /* simulated; as long as 2 MB take */
    return TALLY_OK;
}

Test(measurement, occupies_a_gigabit_link_briefly)
{
    tally_network net;

    expect_ok(tally_launch("sim:ranks=2,alpha=50e-6,beta=8e-9", measure_briefly, &net));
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
    static const char *const bad[] = {"",           "100mbit",       "100,20ms",
                                      "100mbit,20", "0mbit,1ms",     "1gbit,-1ms",
                                      "nanbit,1ms", "1gbit,1ms,1us", "20ms,100mbit"};
    tally_link_cost link;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        expect_fail(tally_link_cost_parse("--link", bad[i], &link), OPTION,
                    "such as 100mbit,20ms");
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
