/* stream.c — latency, bandwidth and message rate between two ranks, after osu_latency, osu_bw,
 * osu_bibw and osu_mbw_mr of the OSU Micro-Benchmarks.
 *
 *     lower rank    start signal, a burst of messages
 *     higher rank   its own burst if two-way, and an acknowledgment once it has all
 *
 * An empty burst is a round trip, which is subtracted from the time of the others. */

#include "tools/bench/pairs/stream.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "tools/bench/bench.h"
#include "tools/bench/sweep.h"

#include <math.h>

enum {
    TAG = TALLY_TAG(TALLY_USER, 2),
    EAGER_BYTES = 32 << 10, /* needs no handshake, which would queue behind the data */
    MAX_MESSAGE_BYTES = 1 << 20,
    MAX_BURST_BYTES = 8 << 20,
    MAX_SIMULATED_BYTES = 512 << 10,
    MAX_MESSAGES = MAX_BURST_BYTES / EAGER_BYTES,
    MIN_PINGS = 10,
    MAX_PINGS = 1000
};

typedef struct burst {
    size_t messages, bytes; /* of each */
    size_t directions;      /* 1 or 2 */
    size_t repeats;         /* 0 ends the measurement */
} burst;

typedef struct endpoint {
    tally_comm *comm;
    int peer;
    size_t max_bytes; /* of a burst */
    char *out, *in;
    tally_request *sends, *receives;
    double *seconds;   /* of the repeats of the last burst, sorted */
    double round_trip; /* the shortest */
} endpoint;

static tally_status open_endpoint(endpoint *e, tally_arena *memory)
{
    e->max_bytes = e->comm->ops->spend ? MAX_SIMULATED_BYTES : MAX_BURST_BYTES;
    e->out =
        tally_arena_allocate(memory, tally_min(e->max_bytes, MAX_MESSAGE_BYTES), 1);
    e->in = tally_arena_allocate(memory, e->max_bytes, 1);
    e->sends = tally_arena_allocate(memory, MAX_MESSAGES, sizeof *e->sends);
    e->receives = tally_arena_allocate(memory, MAX_MESSAGES, sizeof *e->receives);
    e->seconds = tally_arena_allocate(memory, MAX_PINGS, sizeof *e->seconds);
    return tally_arena_check(memory, "a burst of %zu bytes", e->max_bytes);
}

/* ---- one burst ---- */

static tally_status transfer(endpoint *e, const burst *b, size_t sends, size_t receives)
{
    tally_comm *c = e->comm;

    for (size_t i = 0; i < receives; i++)
        TALLY_TRY(tally_irecv(c, e->peer, TAG, e->in + i * b->bytes, b->bytes,
                              &e->receives[i]));
    for (size_t i = 0; i < sends; i++)
        TALLY_TRY(tally_isend(c, e->peer, TAG, e->out, b->bytes, &e->sends[i]));
    for (size_t i = 0; i < receives; i++)
        TALLY_TRY(tally_wait(c, &e->receives[i], NULL));
    for (size_t i = 0; i < sends; i++)
        TALLY_TRY(tally_wait(c, &e->sends[i], NULL));
    return TALLY_OK;
}

/* The start signal is the description of the burst. */
static tally_status respond(endpoint *e)
{
    for (;;) {
        burst b;

        TALLY_TRY(tally_receive(e->comm, e->peer, TAG, &b, sizeof b));
        if (!b.repeats) return TALLY_OK;
        TALLY_TRY(transfer(e, &b, (b.directions - 1) * b.messages, b.messages));
        TALLY_TRY(tally_send(e->comm, e->peer, TAG, e->out, 1));
    }
}

static tally_status finish(endpoint *e)
{
    return tally_send(e->comm, e->peer, TAG, &(burst){0}, sizeof(burst));
}

static tally_status time_burst(endpoint *e, burst b)
{
    for (size_t i = 0; i < b.repeats; i++) {
        const double start = tally_now(e->comm);

        TALLY_TRY(tally_send(e->comm, e->peer, TAG, &b, sizeof b));
        TALLY_TRY(transfer(e, &b, b.messages, (b.directions - 1) * b.messages));
        TALLY_TRY(tally_receive(e->comm, e->peer, TAG, e->in, 1));
        e->seconds[i] = tally_now(e->comm) - start;
    }
    bench_summary(e->seconds, b.repeats);
    return TALLY_OK;
}

/* The transfer time of the fastest repeat of the last burst. */
static double transfer_seconds(const endpoint *e)
{
    return fmax(e->seconds[0] - e->round_trip, 0);
}

static tally_status ping(endpoint *e, size_t repeats)
{
    TALLY_TRY(time_burst(e, (burst){0, 0, 1, repeats}));
    e->round_trip = e->seconds[0];
    return TALLY_OK;
}

static tally_status stream(endpoint *e, size_t bytes, size_t directions, size_t repeats)
{
    const size_t each = tally_min(bytes, tally_comm_link(e->comm, e->peer) == TALLY_AWAY
                                             ? EAGER_BYTES
                                             : MAX_MESSAGE_BYTES);

    return time_burst(e, (burst){bytes / each, each, directions, repeats});
}

/* ---- one pair ---- */

static tally_status measure_latency(endpoint *e, bench_stream *s)
{
    TALLY_TRY(ping(e, 2));
    const double fit = e->comm->ops->spend ? 0 : 0.05 / e->round_trip;
    const size_t pings = (size_t)fmin(fmax(fit, MIN_PINGS), MAX_PINGS);

    TALLY_TRY(ping(e, pings));
    s->link.alpha = bench_percentile(e->seconds, pings, 50) / 2;
    s->p90 = bench_percentile(e->seconds, pings, 90) / 2;
    s->p99 = bench_percentile(e->seconds, pings, 99) / 2;
    return TALLY_OK;
}

/* The growing bursts also open TCP's congestion window in both directions. */
static tally_status measure_rates(endpoint *e, size_t repeats, bench_stream *s)
{
    for (s->bytes = EAGER_BYTES;; s->bytes *= 4) {
        TALLY_TRY(stream(e, s->bytes, 2, 1));
        if (s->bytes == e->max_bytes ||
            transfer_seconds(e) > fmax(0.05, 4 * e->round_trip))
            break;
    }
    TALLY_TRY(stream(e, s->bytes, 2, repeats));
    s->two_way = 2 * (double)s->bytes / transfer_seconds(e);
    TALLY_TRY(stream(e, s->bytes, 1, repeats));
    s->link.beta = transfer_seconds(e) / (double)s->bytes;
    TALLY_TRY(time_burst(e, (burst){MAX_MESSAGES, 8, 1, repeats}));
    s->message_rate = MAX_MESSAGES / transfer_seconds(e);
    return TALLY_OK;
}

tally_status bench_stream_measure(tally_comm *c, int peer, uint64_t rounds,
                                  bench_stream *result)
{
    TALLY_SCOPED_ARENA memory = {0};
    endpoint e = {.comm = c, .peer = peer};

    TALLY_TRY(open_endpoint(&e, &memory));
    if (c->rank > peer) return respond(&e);
    TALLY_TRY(measure_latency(&e, result));
    TALLY_TRY(measure_rates(&e, tally_min(rounds, MAX_PINGS), result));
    return finish(&e);
}

/* ---- many pairs at once ---- */

/* One burst of every pair; with 0 bytes, their round trips. */
static tally_status stream_together(endpoint *e, size_t bytes, double *seconds)
{
    tally_comm *c = e->comm;
    const int pairs = c->size / 2;

    *seconds = 0;
    TALLY_TRY(tally_barrier(c));
    if (c->rank < pairs) {
        TALLY_TRY(bytes ? stream(e, bytes, 1, 1) : ping(e, 3));
        TALLY_TRY(finish(e));
        *seconds = transfer_seconds(e);
    } else if (c->rank < 2 * pairs) {
        TALLY_TRY(respond(e));
    }
    return tally_all_reduce(c, seconds, 1, TALLY_FLOAT64, TALLY_LARGEST);
}

tally_status bench_stream_bisection(tally_comm *c, size_t bytes, uint64_t rounds,
                                    double *rate)
{
    const int pairs = c->size / 2;
    TALLY_SCOPED_ARENA memory = {0};
    endpoint e = {.comm = c, .peer = c->rank + (c->rank < pairs ? pairs : -pairs)};
    double seconds;

    TALLY_TRY(tally_agree(c, open_endpoint(&e, &memory)));
    TALLY_TRY(stream_together(&e, 0, &seconds));
    *rate = 0;
    for (uint64_t i = 0; i < rounds; i++) {
        TALLY_TRY(stream_together(&e, bytes, &seconds));
        *rate = fmax(*rate, pairs * (double)bytes / seconds);
    }
    return TALLY_OK;
}
