/* uplink.c — finds racks whose hosts share an oversubscribed uplink.
 *
 *     T(m)    seconds per byte while the first m hosts send to the other half of the hosts
 *             = max(beta, min(m, K) beta_uplink), for racks of K hosts
 *
 * T(n / 2) is compared with as many transfers between neighbors, which busy processors and slow
 * hosts delay just as much. */

#include "comm/links/uplink.h"

#include "base/scalar.h"
#include "comm/links/probe.h"
#include "comm/nodes.h"

#include <math.h>
#include <stdlib.h>

enum {
    REPEATS = 5,
    MIN_BYTES = 64 << 10,
    MAX_BYTES = 64 << 20,
    CAPACITY = 1 << 20,
    MAX_SINGLE_PAIRS = 8
};

static const double burst_seconds = 40e-3, min_oversubscription = 1.7;

/* Of the disjoint pairs of hosts that are `distance` apart, those from `first` up to `end`. */
typedef struct pairs {
    int first, end, distance;
} pairs;

/* *beta <- seconds per byte while each pair transfers a burst. */
static tally_status time_pairs(link_probe *p, size_t bytes, pairs x, double *beta)
{
    const tally_nodes *t = p->comm->topology;
    const int distance = x.distance, node = t->node[p->comm->rank],
              block = node / distance;
    const int pair = block / 2 * distance + node % distance;

    p->peer = pair >= x.first && pair < x.end && t->place[p->comm->rank] == 0
                  ? tally_nodes_rank(t, node + (block % 2 ? -distance : distance), 0)
                  : -1;
    TALLY_TRY(link_probe_together(p, bytes, 1, beta));
    *beta /= (double)bytes;
    return TALLY_OK;
}

/* Fewer senders than a rack has hosts get more of its uplink each.  across: T(n / 2). */
static tally_status size_racks(link_probe *p, size_t bytes, double across,
                               tally_racks *racks)
{
    const int half = p->comm->topology->count / 2;
    int senders = half;
    double best = across;

    while (senders > 1 && best > 0.75 * across) {
        senders = (senders + 1) / 2;
        for (int i = 0; i < REPEATS; i++) {
            double beta;

            TALLY_TRY(time_pairs(p, bytes, (pairs){0, senders, half}, &beta));
            best = fmin(best, beta);
        }
    }
    const double nodes = fmin(round(senders * across / best), half);

    /* A path that is just as slow for one sender is not shared. */
    if (nodes > 1) *racks = (tally_racks){(int)nodes, across / nodes};
    return TALLY_OK;
}

tally_status link_find_racks(tally_comm *c, tally_link_cost link, tally_racks *racks)
{
    const int half = c->topology->count / 2;

    *racks = (tally_racks){0};
    if (half < 2 || link.alpha >= LINK_LONG_LATENCY) return TALLY_OK;
    const double wanted =
        fmin(burst_seconds / link.beta, c->ops->spend ? CAPACITY : MAX_BYTES);
    const size_t bytes = MIN_BYTES * (size_t)ceil(wanted / MIN_BYTES);
    TALLY_SCOPED_ARENA arena = {0};
    link_probe p = link_probe_open(c, CAPACITY, &arena);
    double near[REPEATS], across = (double)INFINITY;

    TALLY_TRY(tally_arena_check(&arena, "the messages that measure an uplink"));
    for (int i = 0; i < REPEATS; i++) {
        double beta;

        TALLY_TRY(time_pairs(&p, bytes, (pairs){0, half, half}, &beta));
        across = fmin(across, beta);
        if (across < min_oversubscription * link.beta) return TALLY_OK;
        TALLY_TRY(time_pairs(&p, bytes, (pairs){0, half, 1}, &near[i]));
    }
    /* The fastest across against the second slowest between neighbors: noise hides an uplink
     * sooner than it feigns one. */
    qsort(near, REPEATS, sizeof *near, tally_compare_doubles);
    if (across < min_oversubscription * near[REPEATS - 2]) return TALLY_OK;
    /* A pair that is slow on its own is no sign of an uplink. */
    for (int k = 0; k < half && half <= MAX_SINGLE_PAIRS; k++) {
        double alone;

        TALLY_TRY(time_pairs(&p, bytes, (pairs){k, k + 1, half}, &alone));
        if (alone > 0.8 * across) return TALLY_OK;
    }
    return size_racks(&p, bytes, across, racks);
}
