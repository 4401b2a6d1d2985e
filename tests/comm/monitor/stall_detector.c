/* The watchdog's decisions, with scripted ranks on a simulated network and a virtual clock.  A
 * datagram takes one millisecond. */

#include "comm/monitor/stall_detector.h"

#include "tally/comm.h"
#include "tally/process_group.h"

#include "support/expect.h"

#include <fnmatch.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { EPISODES = 3, SPECIALS = 2, LOG_MAX = 1 << 16 };

/* Linux's default receive buffer, and about what it charges for a datagram besides its bytes. */
enum { SOCKET_BYTES = 212992, DATAGRAM_OVERHEAD = 1280 };

static const double latency = 1e-3;

typedef enum activity {
    UNUSED,
    COMPUTES,
    READS,    /* slowly: it uses the CPU once in 100 s */
    BLOCKS,   /* without using the CPU */
    BARRIER,  /* it waits in this collective */
    SUM,      /* in another one */
    RECEIVES, /* for a message from the next rank */
    POLLS,    /* the same, in waits of at most a second */
    IS_FED,   /* the same, and gets a message every second */
    STEPS,    /* 50 collectives a second, in which it waits half of the time */
    ABORTS,
    IS_STOPPED,
    IS_DEAD,
    IS_AWAY /* its host is unreachable */
} activity;

typedef struct episode {
    activity does;
    double from;
    uint64_t collectives; /* that it has started */
} episode;

typedef struct scenario {
    const char *name;
    int size;
    episode most[EPISODES]; /* what the ranks do, except these: */

    struct {
        int rank;
        episode episodes[EPISODES];
    } special[SPECIALS];

    double timeout;      /* of --timeout; 0: the default, 600 s without progress */
    double max_silence;  /* 0: the timeout */
    double stall;        /* --stall-timeout; 0: no rank asks for warnings */
    bool heartbeats;     /* to rank 0 */
    bool needs_all;      /* a dead rank ends the run */
    bool is_killed;      /* the launcher ends all ranks once one has exited */
    uint8_t kernel_size; /* a rank sees the processes of a host of so many; 0: all */
    int loss_percent;
    int host_size; /* datagrams pass only within hosts of so many ranks; 0: everywhere */
    int16_t away;  /* the first so many ranks are unreachable */
    int16_t servers; /* the first so many ranks get heartbeats, and need each other */
    double stop_at, report_at; /* a signal to all ranks; 0: none */

    /* What is expected.  The run takes that many seconds, and if it has an exit code, less than
     * `delay` more. */
    double seconds, delay;
    int code;
    int prints, warnings;
    int lost; /* the only rank that is ever silent for `stall`; 0: none */
    double lost_at;
    const char *says; /* a pattern for all that is printed, and all warnings */
} scenario;

typedef struct node {
    int rank;
    stall_detector *detector;
    const episode *episodes;
    double due, cpu, warned_after;
    double filled_at;
    size_t filled; /* bytes in its socket, which it empties once in each latency */
    bool has_exited, has_reported;
} node;

typedef struct datagram {
    int from, to;
    size_t bytes;
    char data[STALL_MESSAGE_MAX];
} datagram;

static struct simulation {
    const scenario *s;
    node *nodes;
    datagram *queue;
    size_t queued, capacity, sent;
    unsigned seed;
    double now, ended, lost_at;
    int code, aborts, prints, warnings, lost;
    char log[LOG_MAX];
} sim;

/* ---- the ranks ---- */

static episode episode_of(const node *n)
{
    int k = 0;

    while (k + 1 < EPISODES && n->episodes[k + 1].does &&
           n->episodes[k + 1].from <= sim.now)
        k++;
    return n->episodes[k];
}

static bool runs(const node *n)
{
    return !n->has_exited && episode_of(n).does < IS_STOPPED;
}

/* Negative: it does not wait. */
static double waited(episode e)
{
    if (e.does == STEPS) return fmod(sim.now, 0.02) - 0.01;
    if (e.does == POLLS || e.does == IS_FED) return fmod(sim.now - e.from, 1);
    return e.does >= BARRIER && e.does <= RECEIVES ? sim.now - e.from : -1;
}

static rank_sample sample_of(node *n)
{
    const scenario *s = sim.s;
    const episode e = episode_of(n);
    const double age = fmax(waited(e), 0);
    const bool is_fed = e.does == IS_FED || e.does == STEPS;
    const bool asks = s->stall > 0 && (e.does == BARRIER || e.does == SUM) &&
                      age >= fmax(s->stall, 2 * n->warned_after);
    const bool reports =
        s->report_at > 0 && sim.now >= s->report_at && !n->has_reported;

    if (asks) n->warned_after = fmax(s->stall, 2 * n->warned_after);
    n->has_reported |= reports;
    if (e.does != BLOCKS) n->cpu = e.does == READS ? floor(sim.now / 100) : sim.now;
    return (rank_sample){.waits = waited(e) >= 0,
                         .age = age,
                         .cpu = n->cpu,
                         .received = (uint64_t)(is_fed ? sim.now : e.from),
                         .is_stopping = s->stop_at > 0 && sim.now >= s->stop_at,
                         .is_aborting = e.does == ABORTS,
                         .wants_warning = asks,
                         .wants_report = reports,
                         .needs_all_ranks = s->needs_all,
                         .max_silence = s->max_silence ? s->max_silence
                                        : s->timeout   ? s->timeout
                                                       : 600,
                         .receivers = n->rank < s->servers ? s->size
                                      : s->servers         ? s->servers
                                                           : s->heartbeats,
                         .required = s->servers,
                         .required_silence = 4 * s->stall,
                         .period = s->stall / HEARTBEATS_PER_STALL_TIMEOUT};
}

static void describe(void *context, tally_row *row)
{
    const node *n = context;
    const episode e = episode_of(n);

    row->waits = waited(e) >= 0;
    row->ends = e.does == ABORTS;
    row->apart = e.does != BARRIER && e.does != SUM;
    row->peer = (n->rank + 1) % sim.s->size;
    row->waited = row->age = fmax(waited(e), 0);
    row->idle = e.does == STEPS ? row->waited : sim.now - e.from;
    row->number = e.does == STEPS ? (uint64_t)(50 * sim.now) : e.collectives;
    for (uint64_t k = 0; k < TALLY_ROW_ACTS && k < row->number; k++) {
        const bool sums = k == 0 && e.does == SUM;

        row->acts[k].number = row->number - k;
        row->acts[k].signature = sums;
        snprintf(row->acts[k].text, TALLY_ACT_TEXT, "%s", sums ? "sum" : "barrier");
    }
}

/* ---- their environment ---- */

static void send_datagram(void *context, int to, const void *message, size_t bytes)
{
    const node *n = context;

    sim.sent++;
    if (rand_r(&sim.seed) % 100 < sim.s->loss_percent) return;
    if (sim.s->host_size && n->rank / sim.s->host_size != to / sim.s->host_size) return;
    node *receiver = &sim.nodes[to];

    if (receiver->filled_at < sim.now) receiver->filled = 0;
    receiver->filled_at = sim.now;
    receiver->filled += bytes + DATAGRAM_OVERHEAD;
    if (receiver->filled > SOCKET_BYTES) return;
    if (sim.queued == sim.capacity) {
        sim.capacity = 2 * sim.capacity + 64;
        datagram *larger = realloc(sim.queue, sim.capacity * sizeof *larger);

        if (!larger) abort();
        sim.queue = larger;
    }
    datagram *d = &sim.queue[sim.queued++];

    d->from = n->rank;
    d->to = to;
    d->bytes = bytes;
    memcpy(d->data, message, bytes);
}

static const char *host_of(void *context, int rank)
{
    (void)context;
    return episode_of(&sim.nodes[rank]).does == IS_AWAY ? "far" : "near";
}

static tally_fate query(void *context, int rank)
{
    const node *n = context;
    const int size = sim.s->kernel_size;
    const activity does = episode_of(&sim.nodes[rank]).does;

    if (size && n->rank / size != rank / size) return TALLY_UNKNOWN;
    if (does == IS_STOPPED) return TALLY_STOPPED_SHORT;
    return does == IS_DEAD ? TALLY_GONE : TALLY_UNKNOWN;
}

static void log_text(const char *before, const char *text, const char *after)
{
    const size_t used = strlen(sim.log);

    snprintf(sim.log + used, LOG_MAX - used, "%s%s%s", before, text, after);
}

static void warn(void *context, const char *sentence)
{
    (void)context;
    sim.warnings++;
    cr_assert(eq(int, tally_stall_status(),
                 strstr(sentence, "not the same") ? TALLY_MISMATCH : TALLY_NETWORK));
    log_text("warning: ", sentence, "\n");
}

static void print(void *context, const char *text)
{
    (void)context;
    sim.prints++;
    log_text("", text, "");
}

static void report_abort(void *context, int code)
{
    (void)context;
    sim.aborts++;
    sim.code = code;
}

static void exit_node(void *context, int code)
{
    node *n = context;

    if (code != sim.code)
        cr_fatal("%s: exit with %d, not %d", sim.s->name, code, sim.code);
    n->has_exited = true;
    for (int r = 0; sim.s->is_killed && r < sim.s->size; r++)
        sim.nodes[r].has_exited = true;
}

/* ---- the simulation ---- */

static void open_nodes(const scenario *s)
{
    static const stall_detector_ops ops = {
        send_datagram, describe, host_of, query, warn, print, report_abort, exit_node};
    static const episode away[EPISODES] = {{IS_AWAY}};

    sim.nodes = calloc((size_t)s->size, sizeof *sim.nodes);
    if (!sim.nodes) abort();
    for (int r = 0; r < s->size; r++) {
        node *n = &sim.nodes[r];
        const stall_detector_config config = {.rank = r,
                                              .size = s->size,
                                              .timeout = s->timeout ? s->timeout : 600,
                                              .stall_timeout = s->stall,
                                              .awaits_progress = !s->timeout,
                                              .ops = &ops,
                                              .context = n};

        *n = (node){.rank = r, .episodes = r < s->away ? away : s->most};
        for (int k = 0; k < SPECIALS; k++)
            if (s->special[k].rank == r && s->special[k].episodes[0].does)
                n->episodes = s->special[k].episodes;
        if (stall_detector_open(&n->detector, &config, 0)) abort();
    }
}

static void deliver(void)
{
    const size_t count = sim.queued;

    for (size_t i = 0; i < count; i++) {
        const datagram d = sim.queue[i];
        node *n = &sim.nodes[d.to];

        if (!runs(n)) continue;
        stall_detector_receive(n->detector, d.from, d.data, d.bytes, sim.now);
        n->due = sim.now;
    }
    sim.queued -= count;
    if (count) memmove(sim.queue, sim.queue + count, sim.queued * sizeof *sim.queue);
}

/* As a server does, which has had no message of its workers since the start. */
static void look_for_silence(const stall_detector *server)
{
    for (int r = 1; r < sim.s->size; r++) {
        const double age = stall_detector_heartbeat_age(server, r);

        if (r == sim.lost || stall_silence(age, sim.now, 600) < sim.s->stall) continue;
        if (sim.lost)
            cr_fatal("%s: ranks %d and %d are lost", sim.s->name, sim.lost, r);
        sim.lost = r;
        sim.lost_at = sim.now;
    }
}

/* Returns when the next rank is due; infinite: all have exited. */
static double tick_nodes(void)
{
    double next = (double)INFINITY;

    for (node *n = sim.nodes; n < sim.nodes + sim.s->size; n++) {
        if (n->due <= sim.now && runs(n)) {
            const rank_sample sample = sample_of(n);

            n->due = stall_detector_tick(n->detector, &sample, sim.now);
            if (n->rank == 0 && sim.s->heartbeats) look_for_silence(n->detector);
            if (stall_detector_allows_abort(n->detector)) sim.code = TALLY_ABORTED;
        } else if (n->due <= sim.now) {
            n->due = n->has_exited || sim.aborts ? (double)INFINITY : sim.now + 0.1;
        }
        next = fmin(next, n->due);
    }
    return sim.code == TALLY_ABORTED ? (double)INFINITY : next;
}

static void simulate(const scenario *s, unsigned seed)
{
    const double end = s->seconds + s->delay;

    sim = (struct simulation){.s = s, .seed = seed, .ended = -1};
    open_nodes(s);
    while (sim.now < end && sim.ended < 0) {
        deliver();
        const double next = tick_nodes();

        if (isinf(next)) sim.ended = sim.now;
        sim.now = sim.queued ? sim.now + latency : fmax(next, sim.now + latency);
    }
    for (int r = 0; r < s->size; r++)
        stall_detector_close(sim.nodes[r].detector);
    free(sim.nodes);
    free(sim.queue);
}

static void check(const scenario *s, unsigned seed)
{
    simulate(s, seed);
    const bool ends_in_time = s->code ? sim.ended >= s->seconds : sim.ended < 0;
    const bool finds_loss =
        sim.lost == s->lost && fabs(sim.lost_at - s->lost_at) <= 0.3 * s->stall;

    cr_expect(
        sim.code == s->code && ends_in_time && finds_loss && sim.prints == s->prints &&
            sim.warnings == s->warnings &&
            fnmatch(s->says ? s->says : "", sim.log, 0) == 0,
        "%s (seed %u): code %d at %g s, lost %d at %g s, %d prints, %d warnings:\n%s",
        s->name, seed, sim.code, sim.ended, sim.lost, sim.lost_at, sim.prints,
        sim.warnings, sim.log);
}

static void check_all(const scenario *table, size_t bytes)
{
    for (size_t i = 0; i < bytes / sizeof *table; i++)
        check(&table[i], 1);
}

/* ---- the scenarios ----
 *
 * The delays: 0.2 s until a tick, two rounds and 0.1 s between them, and 0.03 s of exit messages.  A
 * round takes 0.1 s if a rank is stopped or dead, and 1 s if it is unreachable.  A leader that does
 * not respond costs 0.4 s.  While some rank makes progress, alarms come every 5 s. */

/* clang-format off */

Test(stall_detector, a_timeout_ends_all_ranks_and_names_the_cause)
{
    static const scenario table[] = {
        {"a rank computes beyond --timeout", 3, {{BARRIER, 0, 2}}, {{2, {{COMPUTES, 0, 1}}}},
         .timeout = 10, .seconds = 10, .delay = 0.4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 2 has not reached collective 2, \"barrier\", and is computing; rank ? "
                 "has waited 10.* s; the run ends (--timeout)\n*    2 *computing*    0 *waiting*"},
        {"a rank is blocked", 3, {{BARRIER, 0, 2}}, {{2, {{BLOCKS, 0, 1}}}},
         .seconds = 600, .delay = 0.4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 2 has not reached collective 2, *the run ends (--timeout)\n*"},
        {"a rank computes for four timeouts, and blocks later", 2,
         {{BARRIER, 0, 1}, {BARRIER, 2400, 2}}, {{1, {{COMPUTES}, {BLOCKS, 2400, 1}}}},
         .seconds = 3000, .delay = 0.4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 has not reached collective 2, *the run ends*"},
        {"a rank blocks while the others wait already", 2,
         {{BARRIER, 0, 1}}, {{1, {{COMPUTES}, {BLOCKS, 1000}}}},
         .seconds = 1599.8, .delay = 6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 has not reached collective 1, *the run ends*"},
        {"a deadlock after a long computation", 2,
         {{BARRIER, 0, 1}, {RECEIVES, 2400, 1}}, {{1, {{COMPUTES}, {RECEIVES, 2400, 1}}}},
         .seconds = 2999.8, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: all ranks are waiting, *messages are not arriving; the run ends*"},
        {"a deadlock of ranks that poll", 3, {{POLLS}},
         .seconds = 600, .delay = 6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: all ranks are waiting, *messages are not arriving; the run ends*"},
        {"unequal collectives", 3, {{SUM, 0, 2}}, {{1, {{BARRIER, 0, 2}}}},
         .timeout = 10, .seconds = 10, .delay = 0.4, .code = TALLY_MISMATCH, .prints = 1,
         .says = "tally: collective 2 is not the same on all ranks: rank 1 called \"barrier\"*"},
        {"unequal collectives, while a third rank computes", 3, {{SUM, 0, 2}},
         {{1, {{BARRIER, 0, 2}}}, {2, {{COMPUTES, 0, 1}}}},
         .seconds = 600, .delay = 0.4, .code = TALLY_MISMATCH, .prints = 1,
         .says = "tally: collective 2 is not the same on all ranks*"},
        {"a stopped rank, while a third one computes", 3, {{BARRIER, 0, 2}},
         {{1, {{IS_STOPPED}}}, {2, {{COMPUTES, 0, 1}}}},
         .seconds = 600, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 does not respond (stopped); *the run ends (--timeout)\n*"},
        {"a dead rank, with a limit on silence", 3, {{BARRIER, 0, 2}}, {{1, {{IS_DEAD}}}},
         .max_silence = 20, .seconds = 20, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 does not respond (dead); *the run ends (--stall-timeout)\n*"},
        {"an unreachable host", 2, {{BARRIER, 0, 1}}, {{1, {{IS_AWAY}}}},
         .timeout = 10, .seconds = 12, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 on far does not respond (stopped, dead or unreachable); *"},
        {"the first two leaders are dead", 5, {{BARRIER, 0, 2}},
         {{0, {{IS_DEAD}}}, {1, {{IS_DEAD}}}},
         .timeout = 10, .seconds = 10.8, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 0 and rank 1 do not respond (dead); *"},
        {"the leader is the rank that is blocked", 3, {{BARRIER, 0, 2}}, {{0, {{BLOCKS, 0, 1}}}},
         .timeout = 10, .seconds = 10, .delay = 0.4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 0 has not reached collective 2*"},
        {"without UDP each rank ends by itself", 2, {{RECEIVES}}, .loss_percent = 100,
         .timeout = 10, .seconds = 12, .delay = 1.2, .code = TALLY_NETWORK, .prints = 2,
         .says = "tally: rank 1 does not respond*tally: rank 0 does not respond*"},
    };

    check_all(table, sizeof table);
}

Test(stall_detector, a_dead_rank_ends_a_run_that_needs_it)
{
    static const char ends[] = "tally: rank * not respond (dead); *; the run needs all its ranks, and ends\n*";
    static const scenario table[] = {
        {"rank 1", 3, {{BARRIER, 0, 2}}, {{1, {{IS_DEAD}}}}, .needs_all = true,
         .seconds = 3, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1, .says = ends},
        {"rank 0, with --timeout 0", 3, {{RECEIVES}}, {{0, {{IS_DEAD}}}}, .needs_all = true,
         .timeout = (double)INFINITY,
         .seconds = 3, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1, .says = ends},
        {"on a host without a leader", 16, {{BARRIER, 0, 2}}, {{5, {{IS_DEAD}}}}, .needs_all = true,
         .kernel_size = 2,
         .seconds = 3, .delay = 0.6, .code = TALLY_NETWORK, .prints = 1, .says = ends},
        {"the others poll", 3, {{POLLS}}, {{1, {{IS_DEAD}}}}, .needs_all = true,
         .seconds = 3, .delay = 4, .code = TALLY_NETWORK, .prints = 1, .says = ends},
        {"another rank finishes its work first", 3, {{BARRIER, 0, 2}},
         {{0, {{COMPUTES, 0, 1}, {BARRIER, 50, 2}}}, {1, {{IS_DEAD}}}}, .needs_all = true,
         .seconds = 50, .delay = 4, .code = TALLY_NETWORK, .prints = 1, .says = ends},
        {"and one on another host is silent", 4, {{BARRIER, 0, 2}},
         {{1, {{IS_DEAD}}}, {3, {{IS_AWAY}}}}, .needs_all = true,
         .seconds = 3, .delay = 3, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 * rank 3 *; the run needs all its ranks, and ends\n*"},
        {"a stopped rank keeps the timeout", 3, {{BARRIER, 0, 2}}, {{1, {{IS_STOPPED}}}},
         .needs_all = true, .seconds = 599},
        {"so does an unreachable one", 3, {{BARRIER, 0, 2}}, {{1, {{IS_AWAY}}}},
         .needs_all = true, .seconds = 599},
        {"one has finished, and the others still receive", 3, {{IS_FED}},
         {{0, {{BARRIER, 0, 2}}}, {1, {{IS_DEAD}}}}, .needs_all = true, .seconds = 599},
        {"one has finished, and another is stopped", 3, {{RECEIVES}},
         {{1, {{IS_STOPPED}}}, {2, {{IS_DEAD}}}}, .needs_all = true, .seconds = 599},
        {"a run that may lose ranks", 3, {{RECEIVES}}, {{1, {{IS_DEAD}}}}, .seconds = 599},
    };

    check_all(table, sizeof table);
}

Test(stall_detector, slow_ranks_do_not_end_the_run)
{
    static const scenario table[] = {
        {"a long step", 3, {{BARRIER, 0, 2}}, {{2, {{COMPUTES, 0, 1}}}}, .seconds = 2000},
        {"a slow file system", 2, {{BARRIER, 0, 1}}, {{0, {{READS}}}}, .seconds = 2000},
        {"messages arrive", 3, {{RECEIVES}}, {{0, {{IS_FED}}}}, .seconds = 2000},
        {"a limit on silence, and a rank that answers", 3, {{BARRIER, 0, 2}},
         {{2, {{COMPUTES, 0, 1}}}}, .max_silence = 2, .seconds = 100},
        {"a rank is stopped for less than the timeout", 3, {{BARRIER, 0, 2}, {STEPS, 9.5}},
         {{2, {{IS_STOPPED}, {STEPS, 9.5}}}}, .timeout = 10, .seconds = 100},
        {"a rank arrives between two rounds", 2, {{BARRIER, 0, 2}, {STEPS, 10.25}},
         {{1, {{IS_STOPPED}, {STEPS, 10.25}}}}, .timeout = 10, .seconds = 100},
        {"a rank waits while the others take steps", 3, {{STEPS}}, {{0, {{RECEIVES}}}},
         .timeout = 10, .seconds = 100},
        {"--timeout 0", 2, {{RECEIVES}}, .timeout = (double)INFINITY, .seconds = 2000},
    };

    check_all(table, sizeof table);
}

Test(stall_detector, a_healthy_run_sends_nothing)
{
    static const scenario steps = {"steps", 4, {{STEPS}}, .timeout = 1, .stall = 1, .seconds = 100};

    check(&steps, 1);
    cr_assert(eq(sz, sim.sent, 0));
}

Test(stall_detector, one_rank_warns_or_reports_for_all)
{
    static const scenario table[] = {
        {"warnings after 5, 10 and 20 s", 4, {{BARRIER, 0, 2}}, {{2, {{COMPUTES, 0, 1}}}},
         .stall = 5, .seconds = 30, .warnings = 3,
         .says = "warning: rank 2 has not reached collective 2*waited 5.*waited 10.*waited 20.*"},
        {"a stopped rank continues", 4, {{BARRIER, 0, 2}, {STEPS, 8}},
         {{2, {{IS_STOPPED}, {STEPS, 8}}}}, .stall = 5, .seconds = 30, .warnings = 1,
         .says = "warning: rank 2 does not respond (stopped)*"},
        {"a report on a stalled run", 4, {{BARRIER, 0, 2}}, {{2, {{COMPUTES, 0, 1}}}},
         .report_at = 3, .seconds = 30, .prints = 1,
         .says = "tally: rank 2 has not reached collective 2*rank  host*"},
        {"a report on a healthy run", 4, {{STEPS}}, .report_at = 3, .seconds = 30, .prints = 1,
         .says = "tally: no rank *waiting*for another\n*rank  host*"},
        {"a stop that a dead rank prevents", 3, {{BARRIER, 0, 2}}, {{1, {{IS_DEAD}}}},
         .stop_at = 3, .seconds = 30, .prints = 1,
         .says = "tally: rank 1 does not respond (dead); rank ? has waited 3.* s in \"barrier\"\n"},
        {"a stop during a long step", 3, {{BARRIER, 0, 2}}, {{1, {{COMPUTES, 0, 1}}}},
         .stop_at = 3, .seconds = 30},
    };

    check_all(table, sizeof table);
}

/* tally_abort waits half a second for the table. */
Test(stall_detector, an_abort_prints_the_state_of_each_rank_once)
{
    static const scenario table[] = {
        {"the others wait", 3, {{BARRIER, 0, 2}}, {{2, {{COMPUTES, 0, 1}, {ABORTS, 1, 1}}}},
         .seconds = 1, .delay = 0.3, .code = TALLY_ABORTED, .prints = 1,
         .says = "tally: rank 2 ends the run; the state of each rank:\n*    2 *ending the run*"
                 "    1 *waiting*barrier\n*"},
        {"all abort", 3, {{ABORTS}}, .delay = 0.1, .code = TALLY_ABORTED, .prints = 1,
         .says = "tally: rank 0 ends the run*"},
        {"a host is unreachable", 2, {{ABORTS}}, {{1, {{IS_AWAY}}}},
         .seconds = 0.2, .delay = 0.15, .code = TALLY_ABORTED, .prints = 1,
         .says = "tally: rank 0 ends the run*    1 *no response*"},
        {"during a survey", 2, {{BARRIER, 0, 1}, {ABORTS, 10.5, 1}}, {{1, {{IS_AWAY}}}},
         .timeout = 10, .seconds = 10.7, .delay = 0.3, .code = TALLY_ABORTED, .prints = 1,
         .says = "tally: rank 0 ends the run*"},
    };

    check_all(table, sizeof table);
}

Test(stall_detector, heartbeats_tell_slow_ranks_from_lost_ones)
{
    static const scenario table[] = {
        {"steps outlast all timeouts", 3, {{COMPUTES}}, {{0, {{POLLS}}}},
         .stall = 5, .heartbeats = true, .seconds = 1500},
        {"workers wait for a long validation", 3, {{RECEIVES}}, {{0, {{COMPUTES}}}},
         .stall = 5, .heartbeats = true, .seconds = 1500},
        {"a fifth of the datagrams is lost", 3, {{COMPUTES}}, .loss_percent = 20,
         .stall = 5, .heartbeats = true, .seconds = 300},
        {"the whole job is suspended", 3, {{COMPUTES}, {IS_STOPPED, 10}, {COMPUTES, 100}},
         .stall = 5, .heartbeats = true, .seconds = 200},
        {"a stopped worker", 3, {{COMPUTES}}, {{2, {{COMPUTES}, {IS_STOPPED, 20}}}},
         .stall = 5, .heartbeats = true, .seconds = 100, .lost = 2, .lost_at = 25},
        {"a blocked worker", 3, {{COMPUTES}}, {{1, {{COMPUTES}, {BLOCKS, 20}}}},
         .stall = 5, .heartbeats = true, .seconds = 700, .lost = 1, .lost_at = 625},
        {"the first server dies", 3, {{COMPUTES}}, {{0, {{COMPUTES}, {IS_DEAD, 20}}}},
         .stall = 5, .servers = 2, .kernel_size = 1, .seconds = 39, .delay = 4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 0 *not respond*; the run ends (--stall-timeout)*"},
        {"a later server dies", 3, {{POLLS}}, {{1, {{POLLS}, {IS_DEAD, 20}}}},
         .stall = 5, .servers = 2, .kernel_size = 1, .seconds = 39, .delay = 4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 1 *not respond*; the run ends (--stall-timeout)*"},
        {"a worker finds its host's server dead", 3, {{COMPUTES}}, {{0, {{COMPUTES}, {IS_DEAD, 20}}}},
         .stall = 5, .servers = 1, .seconds = 24, .delay = 4, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 0 *; the run ends (--stall-timeout)*"},
        {"two servers outlive a worker", 3, {{COMPUTES}}, {{2, {{COMPUTES}, {IS_DEAD, 20}}}},
         .stall = 5, .servers = 2, .seconds = 100},
        {"without UDP, a slow worker stays", 3, {{COMPUTES}}, .loss_percent = 100,
         .stall = 5, .heartbeats = true, .seconds = 590, .warnings = 1,
         .says = "warning: no heartbeat of rank 1 has arrived; *"},
        {"without UDP, a worker is lost at the timeout", 2, {{COMPUTES}}, .loss_percent = 100,
         .stall = 5, .heartbeats = true, .seconds = 700, .warnings = 1, .lost = 1, .lost_at = 600,
         .says = "warning: no heartbeat of rank 1 has arrived; *"},
    };

    check_all(table, sizeof table);
}

/* A rank is asked ten times in a round, so it is missed in two with a probability below 1e-14. */
Test(stall_detector, lost_datagrams_make_no_rank_unresponsive)
{
    static const scenario lossy = {"a tenth of the datagrams is lost", 8, {{BARRIER, 0, 2}},
        {{5, {{COMPUTES, 0, 1}}}}, .max_silence = 2, .loss_percent = 10, .seconds = 20};

    for (unsigned seed = 1; seed <= 20; seed++)
        check(&lossy, seed);
}

/* As when the first host takes the file server with it.  The only leader left does not wait itself. */
Test(stall_detector, a_blocked_leader_that_is_cut_off_ends_the_run)
{
    static const scenario minority = {"a minority", 5, {{BARRIER, 0, 2}}, {{4, {{BLOCKS, 0, 1}}}}, .away = 3,
        .timeout = 100, .seconds = 100, .delay = 20, .code = TALLY_NETWORK, .prints = 1,
        .says = "tally: rank 0*not respond*the run ends*"};

    check(&minority, 1);
}

/* Each of the ten passes of a round may ask all ranks.  A survey by each rank would be 4,096 times that. */
Test(stall_detector, one_of_4096_ranks_reports_with_few_datagrams)
{
    static const scenario table[] = {
        {"a late rank", 4096, {{BARRIER, 0, 2}}, {{4000, {{BLOCKS, 0, 1}}}},
         .timeout = 1, .seconds = 1, .delay = 0.7, .code = TALLY_NETWORK, .prints = 1,
         .says = "tally: rank 4000 has not reached collective 2, \"barrier\", and is computing*"},
        {"alarms overflow the leader's socket", 4096, {{BARRIER, 0, 2}}, {{4000, {{COMPUTES, 0, 1}}}},
         .stall = 5, .seconds = 9, .warnings = 1, .says = "warning: rank 4000 has not reached*"},
        {"the first host is down", 4096, {{BARRIER, 0, 2}}, .away = 32,
         .stall = 10, .seconds = 17, .warnings = 1, .says = "warning: rank 0 *not respond*"},
        {"UDP is blocked", 4096, {{BARRIER, 0, 2}}, .loss_percent = 100,
         .stall = 10, .seconds = 19, .warnings = 1, .says = "warning: rank 1*not respond*"},
        {"UDP is blocked between hosts", 4096, {{BARRIER, 0, 2}}, .host_size = 32,
         .stall = 10, .seconds = 19, .warnings = 1, .says = "warning: rank 32, *not respond*"},
        {"a timeout without UDP", 4096, {{BARRIER, 0, 2}}, .loss_percent = 100,
         .timeout = 1, .seconds = 3, .delay = 1, .code = TALLY_NETWORK, .prints = 1, .is_killed = true,
         .says = "tally: rank 1*not respond*the run ends*"},
        {"all abort (each has a table of all ranks)", 160, {{ABORTS}}, .delay = 0.4, .code = TALLY_ABORTED, .prints = 1,
         .says = "tally: rank 0 ends the run*"},
        {"heartbeats", 4096, {{COMPUTES}}, .stall = 5, .heartbeats = true, .seconds = 8},
    };

    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        check(&table[i], 1);
        cr_expect(sim.sent < 150 * (size_t)table[i].size, "%s: %zu datagrams", table[i].name, sim.sent);
    }
}

/* clang-format on */

/* ---- a comm without a watchdog limits each wait itself ---- */

static double arrival;

static double virtual_now(tally_comm *c)
{
    (void)c;
    return sim.now;
}

static tally_status wait_for_arrival(tally_comm *c, tally_request *const *r, size_t n,
                                     double deadline, int *which, tally_note *note)
{
    (void)c, (void)n;
    sim.now = fmin(deadline, arrival);
    *which = arrival <= deadline ? 0 : -1;
    *note = (tally_note){.peer = r[0]->peer};
    return TALLY_OK;
}

Test(stall_detector, a_wait_without_a_watchdog_ends_at_its_limit)
{
    static const tally_comm_ops ops = {.wait_some = wait_for_arrival,
                                       .now = virtual_now};
    tally_comm c = {.ops = &ops, .size = 2, .limit = 600};
    tally_request timely = {.active = true, .peer = 1}, late = timely;

    arrival = 599;
    expect_ok(tally_wait(&c, &timely, NULL));
    arrival += 601;
    expect_fail(tally_wait(&c, &late, NULL), NETWORK,
                "no message from rank 1 for 600 s");
    cr_assert(sim.now >= 1199 && sim.now < 1199.2); /* it waits in ticks of 0.1 s */
}
