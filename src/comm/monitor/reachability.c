/* reachability.c — tests that datagrams pass between the processes of a job.
 *
 *     each round    every process gets a probe from one process of each peer host
 *                   barrier, receive, agree on whether any probe is missing
 *
 * The barrier means that a slow process cannot be mistaken for a blocked path.  Probes
 * leave from a temporary port: a stateful firewall would let two probes between the same
 * ports pass as request and reply, and drop datagrams later when it has forgotten them. */

#include "comm/monitor/reachability.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/comm.h"
#include "comm/nodes.h"

#include <poll.h>
#include <stdlib.h>

enum { ROUNDS = 20, SLICES = 4, SLICE_MS = 25, SPREAD_PEERS = 16 };

typedef struct probe {
    tally_datagrams *channel;
    tally_udp sender;
    tally_nodes *hosts; /* owned */
    bool *received;     /* owned: per host */
    int missing;        /* peers without a received probe */
} probe;

bool tally_hosts_are_peers(size_t a, size_t b, size_t count)
{
    const size_t distance = tally_min((a + count - b) % count, (b + count - a) % count);

    return distance == 1 || distance % tally_divide_up(count, SPREAD_PEERS) == 0;
}

static bool is_peer(const probe *p, int host)
{
    return tally_hosts_are_peers((size_t)p->hosts->node[p->channel->me], (size_t)host,
                                 (size_t)p->hosts->count);
}

/* The process of a host that sends to process `to`.  The hosts' processes share the work. */
static int sender_for(const tally_nodes *hosts, int host, int to)
{
    int place = (hosts->place[to] + 1) % tally_nodes_width(hosts, host);

    return tally_nodes_rank(hosts, host, place);
}

static void receive_probes(probe *p)
{
    tally_datagram datagram;

    while (tally_datagrams_receive(p->channel, &datagram)) {
        bool *received = &p->received[p->hosts->node[datagram.from]];

        p->missing -= !*received;
        *received = true;
    }
}

static void send_probes(probe *p)
{
    tally_datagrams *d = p->channel;

    for (int to = 0; to < d->size; to++)
        if (is_peer(p, p->hosts->node[to]) &&
            sender_for(p->hosts, p->hosts->node[d->me], to) == d->me)
            tally_datagrams_send_from(d, &p->sender, to, "", 0);
}

static tally_status await_probes(probe *p)
{
    const tally_datagrams *d = p->channel;
    struct pollfd socket = {.fd = d->socket.fd, .events = POLLIN};
    int host = 0;

    receive_probes(p);
    /* Each wake-up counts as a slice, so that stray datagrams cannot prolong the round. */
    for (int slice = 0; p->missing > 0 && slice < SLICES; slice++) {
        poll(&socket, 1, SLICE_MS);
        receive_probes(p);
    }
    if (p->missing == 0) return TALLY_OK;
    while (p->received[host] || !is_peer(p, host))
        host++;
    return TALLY_FAIL(NETWORK,
                      "UDP datagrams from host %s do not reach port %u of host %s",
                      d->peers[tally_nodes_rank(p->hosts, host, 0)].host_name,
                      (unsigned)d->socket.port, d->peers[d->me].host_name);
}

static tally_status open_probe(probe *p)
{
    const tally_datagrams *d = p->channel;
    TALLY_SCOPED int *host = tally_allocate((size_t)d->size, sizeof *host);

    if (!host) return TALLY_FAIL(MEMORY, "no memory for %d processes", d->size);
    for (int r = 0; r < d->size; r++)
        host[r] = d->peers[r].host;
    TALLY_TRY(tally_nodes_open(&p->hosts, host, d->size));
    for (int h = 0; h < p->hosts->count; h++)
        p->missing += is_peer(p, h);
    p->received = calloc((size_t)p->hosts->count, sizeof *p->received);
    if (!p->received) return TALLY_FAIL(MEMORY, "no memory for %d hosts", p->missing);
    return tally_udp_open(&p->sender, (tally_port_range){0, 0}, p->hosts->count == 1);
}

static tally_status run_rounds(probe *p, tally_comm *c)
{
    for (int round = 1;; round++) {
        send_probes(p);
        TALLY_TRY(comm_barrier(c));
        tally_status status = tally_agree(c, await_probes(p));
        if (!status || !tally_error_agreed() || round == ROUNDS) return status;
        tally_error_clear();
    }
}

tally_status tally_reachability_check(tally_datagrams *d, tally_comm *c)
{
    probe p = {.channel = d, .sender = {.fd = -1}};
    tally_status opened = open_probe(&p), status = tally_agree(c, opened);

    if (!status && p.received) status = run_rounds(&p, c);
    tally_udp_close(&p.sender);
    tally_nodes_close(p.hosts);
    free(p.received);
    return status;
}
