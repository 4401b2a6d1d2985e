/* measurement.c — measures the links between the hosts of a communicator.
 *
 * The first rank of each node sends trains of messages to that of the next node, which
 * acknowledges each train: the even nodes first, then the odd ones.
 *
 *     alpha   half the shortest round trip of an empty message
 *     gap     what each further empty message adds to it
 *     beta    what each byte adds, in the shortest train that takes long enough to tell;
 *             it is repeated while it gets faster, because TCP starts slowly
 *
 * If the caller expects a link and the latency agrees with it, the rest is not measured.
 * A link that is much slower than the best one separates two sites.  Noise only adds
 * time, so each figure is a minimum.  The results select algorithms, and never the order
 * of a sum. */

#include "comm/measurement.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "comm/transport/mpi/rdma_use.h"
#include "comm/transport/mpi/settings.h"

#include <math.h>
#include <stdlib.h>

enum {
    TAG = TALLY_TAG(TALLY_CONTROL, TALLY_OWN_CLOCK + 1),
    MESSAGE_BYTES = 32 << 10, /* below any eager limit */
    FIRST_TRAIN_BYTES = 8 << 10,
    LONG_TRAIN_BYTES = 512 << 10,
    LAST_TRAIN_BYTES = 2 << 20,
    EMPTY_MESSAGES = 32,
    MAX_REPEATS = 4,
    SITE_FACTOR = 4
};

/* The first word of a message. */
enum { MORE_FOLLOWS, ACKNOWLEDGE, FINISHED };

typedef struct prober {
    tally_comm *comm;
    const tally_link_cost *expected; /* may be NULL */
    int peer;
    uint32_t message[MESSAGE_BYTES / sizeof(uint32_t)];
} prober;

/* ---- one link ---- */

static tally_status respond(prober *p)
{
    do {
        TALLY_TRY(tally_receive(p->comm, p->peer, TAG, p->message, sizeof p->message));
        if (p->message[0] == ACKNOWLEDGE)
            TALLY_TRY(
                tally_send(p->comm, p->peer, TAG, p->message, sizeof *p->message));
    } while (p->message[0] != FINISHED);
    return TALLY_OK;
}

/* *shortest <- the seconds until a train is acknowledged, if they are fewer. */
static tally_status time_train(prober *p, size_t messages, size_t bytes,
                               double *shortest)
{
    const double start = tally_now(p->comm);

    for (size_t i = 1; i <= messages; i++) {
        p->message[0] = i < messages ? MORE_FOLLOWS : ACKNOWLEDGE;
        TALLY_TRY(tally_send(p->comm, p->peer, TAG, p->message, bytes));
    }
    TALLY_TRY(tally_receive(p->comm, p->peer, TAG, p->message, sizeof *p->message));
    *shortest = fmin(*shortest, tally_now(p->comm) - start);
    return TALLY_OK;
}

/* At least so many times, of which the first may open the connection, and more while that is
 * cheap. */
static tally_status time_empty(prober *p, size_t messages, int least, double *shortest)
{
    *shortest = (double)INFINITY;
    for (int i = 0; i < least || (i < 8 * least && i * *shortest < 20e-3); i++)
        TALLY_TRY(time_train(p, messages, sizeof *p->message, shortest));
    return TALLY_OK;
}

static tally_status measure_beta(prober *p, double round_trip, double *beta)
{
    double previous = (double)NAN; /* what the last, shorter train added */

    for (size_t bytes = FIRST_TRAIN_BYTES; bytes <= LAST_TRAIN_BYTES; bytes *= 4) {
        const bool is_long = bytes == LONG_TRAIN_BYTES;
        const double enough = fmax(round_trip / 4, is_long ? 2e-3 : 10e-3);
        const size_t each = tally_min(bytes, MESSAGE_BYTES);
        double shortest = (double)INFINITY, added = (double)INFINITY;

        for (int i = 0; i < MAX_REPEATS && added >= enough; i++) {
            const double before = added;

            TALLY_TRY(time_train(p, bytes / each, each, &shortest));
            added = shortest - round_trip;
            if (added > 0.8 * before) break;
        }
        *beta = fmax(added / (double)bytes, 1e-11);
        if (is_long && added >= enough) break;
        /* Other pairs may have delayed a short train, so a longer one confirms it. */
        if (added >= enough && previous >= enough) break;
        if (added >= 4 * enough && !(added > 8 * previous)) break;
        previous = added;
    }
    return TALLY_OK;
}

static tally_status measure_throughput(prober *p, double round_trip,
                                       tally_link_cost *link)
{
    double train, beta = 0;

    TALLY_TRY(time_empty(p, EMPTY_MESSAGES, 1, &train));
    TALLY_TRY(measure_beta(p, round_trip, &beta));
    /* Jitter would pass for a large gap, or none. */
    const double gap =
        fmin(fmax((train - round_trip) / (EMPTY_MESSAGES - 1), 1e-7), 50e-6);

    *link = tally_link_cost_of(round_trip / 2, beta, gap);
    return TALLY_OK;
}

static bool has_latency(const tally_link_cost *link, double round_trip)
{
    return fabs(round_trip / 2 - link->alpha) < link->alpha / 4;
}

static tally_status probe(prober *p, tally_link_cost *link)
{
    const tally_link_cost *expected = p->expected;
    double round_trip = (double)INFINITY;

    if (expected) TALLY_TRY(time_train(p, 1, sizeof *p->message, &round_trip));
    if (!expected || !has_latency(expected, round_trip))
        TALLY_TRY(time_empty(p, 1, 3, &round_trip));
    if (expected && has_latency(expected, round_trip))
        *link = *expected;
    else
        TALLY_TRY(measure_throughput(p, round_trip, link));
    p->message[0] = FINISHED;
    return tally_send(p->comm, p->peer, TAG, p->message, sizeof *p->message);
}

/* *link <- the link to the next node, on the first rank of a node that has one. */
static tally_status measure_next_link(tally_comm *c, const tally_link_cost *expected,
                                      tally_link_cost *link)
{
    const tally_nodes *t = c->topology;
    const int node = t->node[c->rank];
    prober p = {.comm = c, .expected = expected};

    for (int turn = 0; turn < 2; turn++) {
        const bool probes = node % 2 == turn;
        const int other = probes ? node + 1 : node - 1;

        /* An acknowledgment would wait behind the long trains of a pair that began earlier. */
        if (turn > 0 && t->count > 3) TALLY_TRY(tally_barrier(c));
        if (t->place[c->rank] > 0 || other < 0 || other == t->count) continue;
        p.peer = tally_nodes_rank(t, other, 0);
        TALLY_TRY(probes ? probe(&p, link) : respond(&p));
    }
    return TALLY_OK;
}

/* ---- all links ---- */

/* The margins keep noise on a fast network from making sites. */
bool tally_link_separates_sites(tally_link_cost link, tally_link_cost best)
{
    return link.alpha > SITE_FACTOR * best.alpha + 1e-3 ||
           link.beta > SITE_FACTOR * best.beta + 4e-9;
}

static double median(double *values, size_t count)
{
    qsort(values, count, sizeof *values, tally_compare_doubles);
    return values[(count - 1) / 2];
}

/* next[r]: of measure_next_link.  values: workspace for three per node. */
static void summarize(const tally_nodes *t, const tally_link_cost *next, double *values,
                      tally_network *net, int *site_of_node)
{
    double *alphas = values, *betas = alphas + t->count, *gaps = betas + t->count;
    tally_link_cost best = next[0], worst = {0};
    size_t inside = 0;

    for (int k = 0; k + 1 < t->count; k++) {
        best.alpha = fmin(best.alpha, next[tally_nodes_rank(t, k, 0)].alpha);
        best.beta = fmin(best.beta, next[tally_nodes_rank(t, k, 0)].beta);
    }
    for (int k = 0; k + 1 < t->count; k++) {
        const tally_link_cost link = next[tally_nodes_rank(t, k, 0)];
        const bool separates = tally_link_separates_sites(link, best);

        site_of_node[k + 1] = site_of_node[k] + separates;
        worst =
            tally_link_cost_of(fmax(worst.alpha, link.alpha),
                               fmax(worst.beta, link.beta), fmax(worst.gap, link.gap));
        if (separates) continue;
        alphas[inside] = link.alpha;
        betas[inside] = link.beta;
        gaps[inside++] = link.gap;
    }
    net->link[TALLY_BETWEEN_SITES] = worst;
    net->link[TALLY_BETWEEN_NODES] =
        inside ? tally_link_cost_of(median(alphas, inside), median(betas, inside),
                                    median(gaps, inside))
               : worst;
}

static tally_status measure_links(tally_comm *c, const tally_link_cost *expected,
                                  tally_network *net)
{
    const tally_nodes *t = c->topology;
    const size_t ranks = (size_t)c->size, nodes = (size_t)t->count;
    TALLY_SCOPED_ARENA arena = {0};
    tally_link_cost mine = {0},
                    *next = tally_arena_allocate(&arena, ranks, sizeof *next);
    double *values = tally_arena_allocate(&arena, 3 * nodes, sizeof *values);
    int *site_of_node = tally_arena_allocate(&arena, nodes, sizeof *site_of_node);
    int *site = tally_arena_allocate(&arena, ranks, sizeof *site);

    TALLY_TRY(tally_arena_check(&arena, "the links of %zu hosts", nodes));
    TALLY_TRY(measure_next_link(c, expected, &mine));
    TALLY_TRY(tally_gather_all(c, &mine, sizeof mine, next));
    summarize(t, next, values, net, site_of_node);
    for (size_t r = 0; r < ranks; r++)
        site[r] = site_of_node[t->node[r]];
    return tally_network_set(c, net, site);
}

/* Open MPI's limit over TCP, less its header.  If the program has initialized MPI, Tally
 * could not raise it. */
static size_t find_eager_bytes(void)
{
    char text[32];
    const size_t limit = tally_setting_read("btl_tcp_eager_limit", text, sizeof text)
                             ? (size_t)strtoull(text, NULL, 0)
                             : 0;

    return tally_max(limit, 64 << 10) - 256;
}

static tally_status find_links(tally_comm *c, const tally_link_cost *expected)
{
    struct {
        tally_network net;
        bool given, checks_rdma;
    } first = {.net = tally_network_of(c)};

    tally_status status = tally_comm_explore(c);

    first.net.known = true;
    first.net.eager_bytes = find_eager_bytes();
    first.checks_rdma = c->rank == 0 && tally_rdma_wants_check(c);
    if (!status && c->rank == 0)
        status = tally_network_override(&first.net, &first.given);
    TALLY_TRY(tally_agree(c, status));
    TALLY_TRY(tally_broadcast(c, 0, &first, sizeof first));
    if (first.checks_rdma) TALLY_TRY(tally_rdma_check(c));
    return first.given ? tally_network_set(c, &first.net, NULL)
                       : measure_links(c, expected, &first.net);
}

tally_status tally_network_confirm(tally_comm *c, const tally_link_cost *expected)
{
    if (c->nodes <= 1 || tally_network_of(c).known) return TALLY_OK;
    const tally_traffic before = c->traffic[TALLY_CONTROL];
    const tally_status status = find_links(c, expected);

    c->traffic[TALLY_CONTROL] = before;
    return status;
}

tally_status tally_network_measure(tally_comm *c)
{
    return tally_network_confirm(c, NULL);
}
