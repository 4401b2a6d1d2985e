/* A channel accepts a datagram once, unaltered, and only from the holders of its key. */

#include "comm/monitor/datagram.h"

#include "tally/collective.h"

#include "comm/monitor/reachability.h"
#include "support/expect.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

enum { SIZE = 3, WIRE_BYTES = 2048 };

/* Processes 0 to 2 of a job on the loopback; the test plays the network between them. */
static tally_datagrams *channel[SIZE];
static tally_udp network;

static void open_job(void)
{
    expect_ok(tally_udp_open(&network, (tally_port_range){0, 0}, true));
    for (int p = 0; p < SIZE; p++) {
        expect_ok(tally_datagrams_create(&channel[p], p, SIZE));
        expect_ok(tally_udp_open(&channel[p]->socket, (tally_port_range){0, 0}, true));
        memmove(channel[p]->key, channel[0]->key, TALLY_DATAGRAM_KEY);
        for (int q = 0; q < SIZE; q++)
            channel[p]->peers[q].port = network.port;
    }
}

static void close_job(void)
{
    for (int p = 0; p < SIZE; p++)
        tally_datagrams_close(channel[p]);
    tally_udp_close(&network);
}

static void await(int fd)
{
    struct pollfd event = {.fd = fd, .events = POLLIN};

    cr_assert(eq(int, poll(&event, 1, 60000), 1));
}

/* What goes over the network when process 0 sends text to process 1. */
static size_t capture(const char *text, unsigned char *wire)
{
    tally_datagrams_send(channel[0], 1, text, strlen(text) + 1);
    await(network.fd);
    return (size_t)recv(network.fd, wire, WIRE_BYTES, 0);
}

static bool deliver(int to, const unsigned char *wire, size_t bytes, tally_datagram *d)
{
    tally_udp_send(&network, NULL, channel[to]->socket.port, wire, bytes);
    await(channel[to]->socket.fd);
    return tally_datagrams_receive(channel[to], d);
}

TestSuite(datagram, .init = open_job, .fini = close_job);

Test(datagram, arrives_with_its_sender_and_without_the_key)
{
    unsigned char wire[WIRE_BYTES];
    size_t bytes = capture("hello", wire);
    tally_datagram d;

    cr_assert(deliver(1, wire, bytes, &d));
    cr_assert(eq(int, d.from, 0));
    cr_assert(eq(sz, d.bytes, 6));
    cr_assert(eq(str, (char *)d.payload, "hello"));
    for (size_t k = 0; k + 8 <= TALLY_DATAGRAM_KEY; k++)
        cr_assert_null(memmem(wire, bytes, channel[0]->key + k, 8));
}

Test(datagram, a_changed_bit_or_length_is_rejected)
{
    unsigned char wire[WIRE_BYTES] = {0};
    size_t bytes = capture("hello", wire);
    tally_datagram d;

    for (size_t bit = 0; bit < 8 * bytes; bit++) {
        wire[bit / 8] ^= 1 << bit % 8;
        cr_assert(not(deliver(1, wire, bytes, &d)), "bit %zu", bit);
        wire[bit / 8] ^= 1 << bit % 8;
    }
    for (size_t length = 0; length <= WIRE_BYTES; length++)
        if (length != bytes)
            cr_assert(not(deliver(1, wire, length, &d)), "%zu", length);
    cr_assert(deliver(1, wire, bytes, &d));
}

Test(datagram, a_replay_is_rejected)
{
    unsigned char first[WIRE_BYTES], second[WIRE_BYTES];
    size_t bytes = capture("same", first);
    tally_datagram d;

    capture("same", second);
    cr_assert(deliver(1, first, bytes, &d));
    cr_assert(not(deliver(1, first, bytes, &d)));
    cr_assert(deliver(1, second, bytes, &d));
    cr_assert(not(deliver(1, first, bytes, &d)));
}

Test(datagram, one_for_another_process_or_job_is_rejected)
{
    unsigned char wire[WIRE_BYTES];
    tally_datagrams *other_job;
    tally_datagram d;

    cr_assert(not(deliver(2, wire, capture("for 1", wire), &d)));
    expect_ok(tally_datagrams_create(&other_job, 0, SIZE));
    memcpy(channel[0]->key, other_job->key, TALLY_DATAGRAM_KEY);
    cr_assert(not(deliver(1, wire, capture("for 1", wire), &d)));
    tally_datagrams_close(other_job);
}

static tally_status open_and_probe(tally_comm *c, void *blocked_rank)
{
    tally_datagrams *d = NULL;
    tally_status status = tally_datagrams_open(&d, c);

    if (!status && blocked_rank) d->peers[*(int *)blocked_rank].port = network.port;
    if (!status) status = tally_reachability_check(d, c);
    if (!status) cr_expect(d->sent <= 19, "probes to its own host and 18 peers");
    tally_datagrams_close(d);
    return status;
}

Test(datagram, the_probe_of_many_hosts_is_sparse_and_names_a_blocked_one)
{
    int blocked = 29;

    expect_ok(tally_launch("sim:ranks=40", open_and_probe, NULL));
    expect_fail(tally_launch("sim:ranks=40", open_and_probe, &blocked), NETWORK,
                "rank 29: UDP datagrams from host");
}

Test(datagram, the_probe_passes_on_an_open_path_and_names_a_blocked_one)
{
    int blocked = 2;

    expect_ok(tally_launch("sim:ranks=3", open_and_probe, NULL));
    expect_fail(tally_launch("sim:ranks=3", open_and_probe, &blocked), NETWORK,
                "rank 2: UDP datagrams from host");
}

Test(datagram, a_range_without_a_free_port_is_refused)
{
    char taken[16];

    snprintf(taken, sizeof taken, "%u", network.port);
    setenv(TALLY_UDP_PORTS, taken, 1);
    expect_fail(tally_launch("sim:ranks=2", open_and_probe, NULL), OPTION,
                "no port of TALLY_UDP_PORTS=");
}

Test(datagram, a_port_range_is_parsed_strictly)
{
    static const char *const bad[] = {"0",  "0-5", "9-8",   "65536", "1-65536", "-5",
                                      "5-", "a",   "5-6-7", " 5",    "5,6",     "5-+6"};
    tally_port_range range;

    expect_ok(tally_port_range_parse("50000-65535", &range));
    cr_assert(eq(int, range.first, 50000));
    cr_assert(eq(int, range.last, 65535));
    expect_ok(tally_port_range_parse("", &range));
    cr_assert(eq(int, range.first, 0));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        expect_fail(tally_port_range_parse(bad[i], &range), OPTION, "not a port range");
}

Test(datagram, the_addresses_of_a_host_are_those_that_others_can_use)
{
    struct in6_addr addresses[64];
    size_t count = tally_udp_addresses(addresses, 64);

    cr_assert(eq(sz, tally_udp_addresses(NULL, 0), count));
    for (size_t k = 0; k < count && k < 64; k++) {
        cr_assert(eq(int, IN6_IS_ADDR_LOOPBACK(&addresses[k]), 0));
        cr_assert(eq(int, IN6_IS_ADDR_LINKLOCAL(&addresses[k]), 0));
    }
}
