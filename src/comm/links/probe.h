/* probe.h — times messages between two ranks.
 *
 * One rank calls the measuring functions and then link_probe_finish, while its peer is in
 * link_probe_respond. */

#ifndef TALLY_COMM_LINKS_PROBE_H
#define TALLY_COMM_LINKS_PROBE_H

#include "base/allocation.h"
#include "comm/network.h"

enum { LINK_MAX_REPEATS = 1000 };

/* Seconds one way.  Busy processors do not add so much, so such a link needs no second measurement. */
#define LINK_LONG_LATENCY 5e-3

typedef struct link_probe {
    tally_comm *comm;
    int peer;        /* set by the caller */
    size_t capacity; /* bytes of `in` */
    char *out, *in;
    tally_request *sends, *receives;
    double *seconds;   /* of the repeats of the last burst, sorted */
    double round_trip; /* the shortest of the last pings */
} link_probe;

typedef struct link_figures {
    tally_link_cost cost; /* noise only adds time, so these are minima */
    /* Only link_probe_benchmark sets the rest. */
    double p50, p90, p99; /* of the one-way latency */
    double two_way;       /* bytes per second, both directions together */
    double message_rate;  /* short messages per second */
    size_t burst_bytes;   /* of a burst that is long enough to time */
} link_figures;

/* Allocates from `memory`, which the caller checks.  max_bytes: of a ping-pong, or of a
 * benchmark's burst; 0 is enough for link_probe_estimate. */
link_probe link_probe_open(tally_comm *c, size_t max_bytes, tally_arena *memory);

tally_status link_probe_respond(link_probe *p);
tally_status link_probe_finish(link_probe *p);

/* Measures a link in some tens of round trips.  If its latency is within a quarter of that of
 * `expected`, which may be NULL, the result is `expected`. */
tally_status link_probe_estimate(link_probe *p, const tally_link_cost *expected,
                                 tally_link_cost *link);

/* Measures all figures with longer bursts.  Rates are the best of `repeats`. */
tally_status link_probe_benchmark(link_probe *p, size_t repeats, link_figures *f);

/* *one_way <- half of the median round trip of a message of that size. */
tally_status link_probe_ping_pong(link_probe *p, size_t bytes, double *one_way);

/* Measures the CPU time that this rank needs for TCP's messages, without that of waiting for them. */
tally_status link_probe_tcp_cost(link_probe *p, tally_tcp_cost *cost);

/* *best <- the seconds of the slowest pair while the lower rank of each pair sends a burst; the best
 * of `repeats`.  A rank without a pair has the peer -1.  Collective. */
tally_status link_probe_together(link_probe *p, size_t bytes, size_t repeats,
                                 double *best);

/* *rate <- total bytes per second while each rank of the lower half sends a burst to one of the
 * upper half; the best of `repeats`.  Collective. */
tally_status link_probe_bisection(link_probe *p, size_t bytes, size_t repeats,
                                  double *rate);

#endif
