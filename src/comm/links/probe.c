/* probe.c — times messages between two ranks.
 *
 *     prober      the description of a burst, and its messages
 *     responder   its own messages if the burst is two-way or reverse, and an acknowledgment
 *
 *     alpha       half the round trip of a burst without messages
 *     gap         what each short message adds to that round trip
 *     beta        what each byte adds, in a burst that takes long enough to tell
 *
 * The benchmark follows osu_latency, osu_bw, osu_bibw and osu_mbw_mr of the OSU
 * Micro-Benchmarks. */

#include "comm/links/probe.h"

#include "base/scalar.h"
#include "base/system/clock.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/tags.h"

#include <math.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    SHORT_BYTES = 8,
    EAGER_BYTES = 32 << 10, /* needs no handshake, which would queue behind the data */
    SHARED_MEMORY_BYTES = 1 << 20,
    MAX_IN_FLIGHT = 256
};

enum { FINISHED, ONE_WAY, REVERSE, TWO_WAY, PING_PONG };

typedef struct burst {
    uint32_t kind, messages;
    uint64_t bytes; /* of each message */
} burst;

link_probe link_probe_open(tally_comm *c, size_t max_bytes, tally_arena *memory)
{
    link_probe p = {.comm = c, .capacity = tally_max(max_bytes, EAGER_BYTES)};

    p.out = tally_arena_allocate(memory, tally_min(p.capacity, SHARED_MEMORY_BYTES), 1);
    p.in = tally_arena_allocate(memory, p.capacity, 1);
    p.sends = tally_arena_allocate(memory, MAX_IN_FLIGHT, sizeof *p.sends);
    p.receives = tally_arena_allocate(memory, MAX_IN_FLIGHT, sizeof *p.receives);
    p.seconds = tally_arena_allocate(memory, LINK_MAX_REPEATS, sizeof *p.seconds);
    return p;
}

/* ---- bursts ---- */

/* As many messages are in flight as the receiver's buffer holds. */
static tally_status transfer(link_probe *p, burst b, bool sends, bool receives)
{
    tally_comm *c = p->comm;

    for (size_t left = b.messages; left > 0;) {
        const size_t n =
            tally_min(left, tally_min(p->capacity / b.bytes, MAX_IN_FLIGHT));

        for (size_t i = 0; receives && i < n; i++)
            TALLY_TRY(tally_irecv(c, p->peer, LINK_PROBE_TAG, p->in + i * b.bytes,
                                  b.bytes, &p->receives[i]));
        for (size_t i = 0; sends && i < n; i++)
            TALLY_TRY(
                tally_isend(c, p->peer, LINK_PROBE_TAG, p->out, b.bytes, &p->sends[i]));
        for (size_t i = 0; receives && i < n; i++)
            TALLY_TRY(tally_wait(c, &p->receives[i], NULL));
        for (size_t i = 0; sends && i < n; i++)
            TALLY_TRY(tally_wait(c, &p->sends[i], NULL));
        left -= n;
    }
    return TALLY_OK;
}

tally_status link_probe_respond(link_probe *p)
{
    for (;;) {
        burst b;

        TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, &b, sizeof b));
        if (b.kind == FINISHED) return TALLY_OK;
        if (b.kind != PING_PONG)
            TALLY_TRY(transfer(p, b, b.kind != ONE_WAY, b.kind != REVERSE));
        TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, p->out, 1));
        for (size_t i = 0; b.kind == PING_PONG && i < b.messages; i++) {
            TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, p->in, b.bytes));
            TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, p->in, b.bytes));
        }
    }
}

tally_status link_probe_finish(link_probe *p)
{
    return tally_send(p->comm, p->peer, LINK_PROBE_TAG, &(burst){FINISHED},
                      sizeof(burst));
}

static tally_status time_burst(link_probe *p, burst b, size_t repeats)
{
    for (size_t i = 0; i < repeats; i++) {
        const double start = tally_now(p->comm);

        TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, &b, sizeof b));
        TALLY_TRY(transfer(p, b, b.kind != REVERSE, b.kind != ONE_WAY));
        TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, p->in, 1));
        p->seconds[i] = tally_now(p->comm) - start;
    }
    qsort(p->seconds, repeats, sizeof *p->seconds, tally_compare_doubles);
    return TALLY_OK;
}

/* The transfer time of the fastest repeat of the last burst. */
static double transfer_seconds(const link_probe *p)
{
    return fmax(p->seconds[0] - p->round_trip, 0);
}

/* How many repeats of the last burst fit in that time.  The simulator has no noise, and needs
 * only the minimum. */
static size_t repeats_within(const link_probe *p, double seconds, double min,
                             double max)
{
    return (size_t)fmin(fmax(p->comm->ops->spend ? 0 : seconds / p->seconds[0], min),
                        max);
}

static tally_status ping(link_probe *p, size_t repeats)
{
    TALLY_TRY(time_burst(p, (burst){ONE_WAY}, repeats));
    p->round_trip = p->seconds[0];
    return TALLY_OK;
}

static tally_status stream(link_probe *p, uint32_t kind, size_t bytes, size_t repeats)
{
    const bool is_remote = tally_comm_link(p->comm, p->peer) == TALLY_AWAY;
    const size_t each = tally_min(tally_min(bytes, p->capacity),
                                  is_remote ? EAGER_BYTES : SHARED_MEMORY_BYTES);

    return time_burst(p, (burst){kind, (uint32_t)(bytes / each), each}, repeats);
}

/* *beta was measured with bursts of `bytes`.  It becomes that of the reverse direction, if that takes
 * more than twice as long in every attempt.  A shorter burst comes first, because a very slow
 * direction would need seconds for the whole one.  On long links TCP's slow start costs too much. */
static tally_status check_reverse(link_probe *p, size_t bytes, double *beta)
{
    enum { ATTEMPTS = 4 };

    if (p->round_trip >= 2 * LINK_LONG_LATENCY) return TALLY_OK;
    for (size_t n = bytes / 16; n <= bytes; n *= 16) {
        const double tolerated = fmax(2 * *beta * (double)bytes, n < bytes ? 50e-3 : 0);
        double seconds = (double)INFINITY;

        for (int i = 0; i < ATTEMPTS && seconds > tolerated; i++) {
            TALLY_TRY(stream(p, REVERSE, n, 1));
            seconds = fmin(seconds, transfer_seconds(p));
        }
        if (seconds <= tolerated) continue;
        *beta = seconds / (double)n;
        break;
    }
    return TALLY_OK;
}

/* Jitter would pass for a large gap, or none. */
static tally_link_cost cost_of(const link_probe *p, double beta, double gap)
{
    return tally_link_cost_of(p->round_trip / 2, beta, fmin(fmax(gap, 1e-7), 50e-6));
}

/* ---- the estimate ---- */

/* *shortest <- the time of the fastest of `min` bursts, and of more while they are cheap.  The
 * first may open the connection. */
static tally_status time_short_messages(link_probe *p, uint32_t messages, int min,
                                        double *shortest)
{
    const int max = p->comm->ops->spend ? min : 8 * min;

    *shortest = (double)INFINITY;
    for (int i = 0; i < min || (i < max && i * *shortest < 20e-3); i++) {
        TALLY_TRY(time_burst(p, (burst){ONE_WAY, messages, SHORT_BYTES}, 1));
        *shortest = fmin(*shortest, p->seconds[0]);
    }
    return TALLY_OK;
}

/* A burst is repeated while it gets faster, because TCP starts slowly. */
static tally_status estimate_beta(link_probe *p, double *beta)
{
    enum {
        FIRST_BYTES = 8 << 10,
        LONG_BYTES = 512 << 10,
        LAST_BYTES = 2 << 20,
        REPEATS = 4
    };

    double previous = (double)NAN; /* what the last, shorter burst added */
    size_t bytes = FIRST_BYTES;

    for (;; bytes *= 4) {
        const bool is_long = bytes == LONG_BYTES;
        const double enough = fmax(p->round_trip / 4, is_long ? 2e-3 : 10e-3);
        double added = (double)INFINITY;

        for (int i = 0; i < REPEATS && added >= enough; i++) {
            const double before = added;

            TALLY_TRY(stream(p, ONE_WAY, bytes, 1));
            added = fmin(added, transfer_seconds(p));
            if (added > 0.8 * before) break;
        }
        *beta = fmax(added / (double)bytes, 1e-11);
        if (bytes == LAST_BYTES || (is_long && added >= enough)) break;
        /* Other pairs may have delayed a short burst, so a longer one confirms it. */
        if (added >= enough && previous >= enough) break;
        if (added >= 4 * enough && !(added > 8 * previous)) break;
        previous = added;
    }
    return check_reverse(p, bytes, beta);
}

static bool has_latency_of(const link_probe *p, const tally_link_cost *link)
{
    return fabs(p->round_trip / 2 - link->alpha) < link->alpha / 4;
}

tally_status link_probe_estimate(link_probe *p, const tally_link_cost *expected,
                                 tally_link_cost *link)
{
    enum { MESSAGES = 31 };

    double seconds, beta = 0;

    if (expected) TALLY_TRY(ping(p, 1));
    if (!expected || !has_latency_of(p, expected))
        TALLY_TRY(time_short_messages(p, 0, 3, &p->round_trip));
    if (expected && has_latency_of(p, expected)) {
        *link = *expected;
        return TALLY_OK;
    }
    TALLY_TRY(time_short_messages(p, MESSAGES, 1, &seconds));
    TALLY_TRY(estimate_beta(p, &beta));
    *link = cost_of(p, beta, (seconds - p->round_trip) / MESSAGES);
    return TALLY_OK;
}

/* ---- benchmarks ---- */

/* Half of the nearest-rank percentile of the last n round trips. */
static double one_way_percentile(const link_probe *p, size_t n, size_t percent)
{
    return p->seconds[tally_divide_up(n * percent, 100) - 1] / 2;
}

tally_status link_probe_benchmark(link_probe *p, size_t repeats, link_figures *f)
{
    TALLY_TRY(ping(p, 2));
    const size_t pings = repeats_within(p, 0.05, 10, LINK_MAX_REPEATS);

    TALLY_TRY(ping(p, pings));
    f->p50 = one_way_percentile(p, pings, 50);
    f->p90 = one_way_percentile(p, pings, 90);
    f->p99 = one_way_percentile(p, pings, 99);
    /* The growing bursts also open TCP's congestion window in both directions. */
    for (f->burst_bytes = EAGER_BYTES;; f->burst_bytes *= 4) {
        TALLY_TRY(stream(p, TWO_WAY, f->burst_bytes, 1));
        if (f->burst_bytes >= p->capacity ||
            transfer_seconds(p) > fmax(0.05, 4 * p->round_trip))
            break;
    }
    TALLY_TRY(stream(p, TWO_WAY, f->burst_bytes, repeats));
    f->two_way = 2 * (double)f->burst_bytes / transfer_seconds(p);
    TALLY_TRY(time_burst(p, (burst){ONE_WAY, MAX_IN_FLIGHT, SHORT_BYTES}, repeats));
    f->message_rate = MAX_IN_FLIGHT / transfer_seconds(p);
    TALLY_TRY(stream(p, ONE_WAY, f->burst_bytes, repeats));
    double beta = transfer_seconds(p) / (double)f->burst_bytes;

    TALLY_TRY(check_reverse(p, f->burst_bytes, &beta));
    f->cost = cost_of(p, beta, 1 / f->message_rate);
    return TALLY_OK;
}

static tally_status time_ping_pongs(link_probe *p, size_t bytes, size_t repeats)
{
    const burst b = {PING_PONG, (uint32_t)repeats, bytes};

    TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, &b, sizeof b));
    TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, p->in, 1));
    for (size_t i = 0; i < repeats; i++) {
        const double start = tally_now(p->comm);

        TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, p->in, bytes));
        TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, p->in, bytes));
        p->seconds[i] = tally_now(p->comm) - start;
    }
    qsort(p->seconds, repeats, sizeof *p->seconds, tally_compare_doubles);
    return TALLY_OK;
}

tally_status link_probe_ping_pong(link_probe *p, size_t bytes, double *one_way)
{
    TALLY_TRY(time_ping_pongs(p, bytes, 1));
    const size_t repeats = repeats_within(p, 0.02, 1, 200);

    TALLY_TRY(time_ping_pongs(p, bytes, repeats));
    *one_way = one_way_percentile(p, repeats, 50);
    return TALLY_OK;
}

/* *seconds <- the least CPU time for sending a message and receiving its echo.  MPI polls while it waits,
 * so the rank sleeps until the echo has arrived. */
static tally_status time_echoes(link_probe *p, size_t bytes, double *seconds)
{
    double one_way = 0;

    TALLY_TRY(link_probe_ping_pong(p, bytes, &one_way));
    const double pause = fmin(4 * one_way + 200e-6, 0.9);
    const burst b = {PING_PONG, (uint32_t)fmin(fmax(0.1 / pause, 4), 100), bytes};

    TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, &b, sizeof b));
    TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, p->in, 1));
    *seconds = (double)INFINITY;
    for (size_t i = 0; i < b.messages; i++) {
        double spent = -tally_thread_seconds();

        TALLY_TRY(tally_send(p->comm, p->peer, LINK_PROBE_TAG, p->out, bytes));
        spent += tally_thread_seconds();
        usleep((useconds_t)(1e6 * pause));
        spent -= tally_thread_seconds();
        TALLY_TRY(tally_receive(p->comm, p->peer, LINK_PROBE_TAG, p->in, bytes));
        *seconds = fmin(*seconds, spent + tally_thread_seconds());
    }
    return TALLY_OK;
}

tally_status link_probe_tcp_cost(link_probe *p, tally_tcp_cost *cost)
{
    double small = 0, large = 0;

    TALLY_TRY(time_echoes(p, SHORT_BYTES, &small));
    TALLY_TRY(time_echoes(p, EAGER_BYTES, &large));
    *cost =
        (tally_tcp_cost){small / 2, (large - small) / 2 / EAGER_BYTES, large > small};
    return TALLY_OK;
}

tally_status link_probe_together(link_probe *p, size_t bytes, size_t repeats,
                                 double *best)
{
    tally_comm *c = p->comm;

    *best = (double)INFINITY;
    for (size_t i = 0; i <= repeats; i++) { /* the first finds the round trips */
        TALLY_SCOPED double *all = NULL;
        double seconds = 0;

        TALLY_TRY(comm_barrier(c));
        if (c->rank < p->peer) {
            TALLY_TRY(i ? stream(p, ONE_WAY, bytes, 1) : ping(p, 3));
            TALLY_TRY(link_probe_finish(p));
            seconds = transfer_seconds(p);
        } else if (p->peer >= 0) {
            TALLY_TRY(link_probe_respond(p));
        }
        TALLY_TRY(tally_gather_new(c, &seconds, sizeof seconds, &all));
        for (int r = 0; r < c->size; r++)
            seconds = fmax(seconds, all[r]);
        if (i) *best = fmin(*best, seconds);
    }
    return TALLY_OK;
}

tally_status link_probe_bisection(link_probe *p, size_t bytes, size_t repeats,
                                  double *rate)
{
    const int rank = p->comm->rank, pairs = p->comm->size / 2;
    double seconds;

    p->peer = rank < pairs ? rank + pairs : rank < 2 * pairs ? rank - pairs : -1;
    TALLY_TRY(link_probe_together(p, bytes, repeats, &seconds));
    *rate = pairs * (double)bytes / seconds;
    return TALLY_OK;
}
