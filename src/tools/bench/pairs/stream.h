/* stream.h — latency, bandwidth and message rate between two ranks. */

#ifndef TALLY_TOOLS_BENCH_PAIRS_STREAM_H
#define TALLY_TOOLS_BENCH_PAIRS_STREAM_H

#include "comm/network.h"

typedef struct bench_stream {
    tally_link_cost link; /* the median one-way latency, and beta in one direction */
    double p90, p99;      /* of the latency */
    double two_way;       /* bytes per second, both directions together */
    double message_rate;  /* short messages per second */
    size_t bytes;         /* of a burst that is long enough to time */
} bench_stream;

/* Both ranks call it; the lower one gets the result.  Rates are the best of `rounds`. */
tally_status bench_stream_measure(tally_comm *c, int peer, uint64_t rounds,
                                  bench_stream *result);

/* *rate <- total bytes per second while each rank of the lower half sends a burst to one of the
 * upper half.  bytes: from bench_stream_measure.  Collective. */
tally_status bench_stream_bisection(tally_comm *c, size_t bytes, uint64_t rounds,
                                    double *rate);

#endif
