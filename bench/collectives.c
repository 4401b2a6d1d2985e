/* collectives.c — the default all-reduce against the best algorithm, on the simulator's links.
 *
 *     bench_collectives [BETA [shapes]]      seconds per byte (8e-9)
 *     bench_collectives --smallest           only 2 and 3 ranks
 *
 * For each number of ranks and latency it prints the largest ratio of the default's time to
 * the best, over sizes from 1 KiB to 64 MiB.  The rivals are ring, halving, tree, one_hop and
 * direct; with `shapes`, also every shape of the butterfly.
 *
 * 256 vectors of 64 MiB do not fit in memory, so the algorithms' own lists of messages are
 * replayed on the simulator's links without data.  The small cases also run on --comm sim, and
 * the last line says how far the two differ. */

#include "base/status.h"
#include "comm/collective/butterfly/stage.h"
#include "comm/collective/move.h"
#include "comm/transport/sim/links.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const int rank_counts[] = {2,  3,  4,  5,  6,   8,   12,  17,
                                  32, 48, 64, 97, 100, 129, 193, 256};
static const double latencies[] = {5e-6, 50e-6, 500e-6, 5e-3, 50e-3};

enum { MAX_RANKS = 256 };

#define COUNT(array) (sizeof(array) / sizeof *(array))

static void check(tally_status status)
{
    if (!status) return;
    fprintf(stderr, "bench_collectives: %s\n", tally_error_sentence());
    exit(1);
}

/* ---- the messages of a rank ---- */

typedef struct message {
    int peer;
    bool is_send;
    size_t bytes;
} message;

typedef struct move {
    size_t end;   /* of its messages */
    size_t ahead; /* earlier moves that may still be under way when it starts */
    double done;
} move;

typedef struct schedule {
    message *messages;
    move *moves;
    size_t message_count, message_capacity, move_count, move_capacity;
    size_t started, finished, awaited; /* moves; the next message to look at */
    double clock, arrived; /* of the last start; of what has been looked at */
} schedule;

static schedule schedules[MAX_RANKS];

static void add_message(schedule *s, bool is_send, int peer, size_t values)
{
    if (values == 0) return;
    check(tally_array_reserve(&s->messages, &s->message_capacity, s->message_count + 1,
                              sizeof(message)));
    s->messages[s->message_count++] =
        (message){peer, is_send, values * sizeof(tally_real)};
}

static void end_move(schedule *s, int ahead)
{
    check(tally_array_reserve(&s->moves, &s->move_capacity, s->move_count + 1,
                              sizeof(move)));
    s->moves[s->move_count++] = (move){s->message_count, (size_t)ahead};
}

static tally_status post(void *s, const butterfly_message *m)
{
    add_message(s, m->is_send, m->rank, m->span.count);
    return TALLY_OK;
}

static void list_butterfly(schedule *s, const tally_comm *c,
                           const butterfly_shape *shape, size_t n)
{
    butterfly_plan plan;

    check(butterfly_plan_open(&plan, c, c->rank, shape));
    const size_t slots = butterfly_count_slots(&plan, n);

    for (size_t i = 0; i < slots * butterfly_count_turns(&plan, n); i++) {
        const butterfly_move m = butterfly_move_at(&plan, n, i / slots, i % slots);

        check(butterfly_stage_start(
            &plan, m.stage, (butterfly_segment){.count = m.segment.count}, post, s));
        end_move(s, (int)slots - 1);
    }
    butterfly_plan_close(&plan);
}

static void list_moves(schedule *s, const tally_comm *c, tally_sum_algorithm algorithm,
                       size_t n)
{
    tally_move m;

    for (int phase = 0; tally_move_of(algorithm, c, n, phase, &m); phase++) {
        add_message(s, false, m.from, m.receive.count);
        add_message(s, true, m.to, m.send.count);
        end_move(s, m.ahead < TALLY_SUM_DEPTH ? m.ahead : TALLY_SUM_DEPTH - 1);
    }
}

/* ---- the replay ---- */

/* Times of arrival, in the order of the sends. */
static struct queue {
    double *at;
    size_t count, capacity, taken;
} queues[MAX_RANKS][MAX_RANKS];

static void finish_moves(int rank)
{
    schedule *s = &schedules[rank];

    for (; s->finished < s->started; s->moves[s->finished++].done = s->arrived)
        for (; s->awaited < s->moves[s->finished].end; s->awaited++) {
            const message *m = &s->messages[s->awaited];
            struct queue *q = &queues[m->peer][rank];

            if (m->is_send) continue;
            if (q->taken == q->count) return;
            s->arrived = fmax(s->arrived, q->at[q->taken++]);
        }
}

static double next_start(const schedule *s)
{
    if (s->started == s->move_count) return (double)INFINITY;
    const size_t ahead = s->moves[s->started].ahead;

    if (s->started <= ahead) return s->clock;
    return s->started - ahead > s->finished
               ? (double)INFINITY
               : fmax(s->clock, s->moves[s->started - ahead - 1].done);
}

/* next[r] <- next_start of every rank that this move affects. */
static void start_move(sim_links *links, int rank, double *next)
{
    schedule *s = &schedules[rank];

    s->clock = next[rank];
    for (size_t i = s->started ? s->moves[s->started - 1].end : 0;
         i < s->moves[s->started].end; i++) {
        const message *m = &s->messages[i];
        struct queue *q = &queues[rank][m->peer];

        if (!m->is_send) continue;
        check(tally_array_reserve(&q->at, &q->capacity, q->count + 1, sizeof *q->at));
        q->at[q->count++] =
            sim_links_send(links, rank, m->peer, m->bytes, s->clock).arrival;
        finish_moves(m->peer);
        next[m->peer] = next_start(&schedules[m->peer]);
    }
    s->started++;
    finish_moves(rank);
    next[rank] = next_start(s);
}

static double replay(const sim *options)
{
    const int n = (int)options->ranks;
    double next[MAX_RANKS] = {0}, seconds = 0;
    sim_links links;

    check(sim_links_open(&links, options));
    for (int first = 0; !isinf(next[first]);) {
        start_move(&links, first, next);
        first = 0;
        for (int r = 1; r < n; r++)
            if (next[r] < next[first]) first = r;
    }
    for (int r = 0; r < n; r++) {
        if (schedules[r].finished < schedules[r].move_count)
            check(TALLY_FAIL(DEADLOCK, "rank %d of %d waits forever", r, n));
        seconds = fmax(seconds, schedules[r].arrived);
        for (int q = 0; q < n; q++)
            queues[r][q].count = queues[r][q].taken = 0;
    }
    sim_links_close(&links);
    return seconds;
}

/* ---- one case ---- */

typedef struct trial {
    sim options;
    size_t values;
    double best; /* seconds */
    tally_nodes *nodes;
} trial;

/* Whether its link alone keeps rank 0 busy for longer than the best time. */
static bool is_hopeless(const trial *t)
{
    const schedule *s = schedules;
    double seconds = 0;

    for (size_t i = 0; i < s->message_count; i++)
        if (s->messages[i].is_send)
            seconds += (double)s->messages[i].bytes * t->options.beta + t->options.gap;
    return seconds > t->best;
}

/* shape: of a butterfly, or NULL. */
static void time_rival(trial *t, tally_sum_algorithm algorithm,
                       const butterfly_shape *shape)
{
    for (int r = 0; r < (int)t->options.ranks; r++) {
        const tally_comm c = {
            .rank = r, .size = (int)t->options.ranks, .topology = t->nodes};
        schedule *s = &schedules[r];

        *s = (schedule){s->messages,         s->moves, 0,
                        s->message_capacity, 0,        s->move_capacity};
        if (shape)
            list_butterfly(s, &c, shape, t->values);
        else
            list_moves(s, &c, algorithm, t->values);
        if (r == 0 && is_hopeless(t)) return;
    }
    t->best = fmin(t->best, replay(&t->options));
}

static void time_shape(void *t, const butterfly_shape *shape)
{
    time_rival(t, TALLY_SUM_AUTO, shape);
}

static tally_status sum_on_sim(tally_comm *c, void *context)
{
    trial *t = context;
    TALLY_SCOPED tally_real *v = tally_allocate(t->values, sizeof *v);
    tally_sum s;

    check(v ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for %zu values", t->values));
    check(tally_sum_open(&s, c, TALLY_USER, 0, TALLY_SUM_AUTO, t->values));
    check(tally_sum_start(&s, v, t->values));
    check(tally_sum_wait(&s));
    t->best = fmax(t->best, tally_now(c));
    tally_sum_close(&s);
    return TALLY_OK;
}

static double time_on_sim(trial t)
{
    char spec[128];

    snprintf(spec, sizeof spec, "sim:ranks=%d,alpha=%.17g,beta=%.17g",
             (int)t.options.ranks, t.options.alpha, t.options.beta);
    t.best = 0;
    check(tally_launch(spec, sum_on_sim, &t));
    return t.best;
}

/* The default's time divided by the best.  *deviation: the largest of the replay so far. */
static double compare(trial t, bool all_shapes, double *deviation)
{
    const tally_network net = sim_network_of(&t.options);
    const size_t bytes = t.values * sizeof(tally_real);
    const butterfly_shape chosen = butterfly_choose(&net, BUTTERFLY_ANY, bytes, 1),
                          one_hop = butterfly_choose(&net, BUTTERFLY_ONE_HOP, bytes, 1),
                          direct = butterfly_choose(&net, BUTTERFLY_DIRECT, bytes, 1);

    time_shape(&t, &chosen);
    const double seconds = t.best;

    if (net.ranks <= 17 && bytes <= 1 << 18)
        *deviation = fmax(*deviation, fabs(time_on_sim(t) / seconds - 1));
    if (chosen.levels > 1 || chosen.sharding) time_shape(&t, &one_hop);
    time_shape(&t, &direct);
    time_rival(&t, TALLY_SUM_HALVING, NULL);
    time_rival(&t, TALLY_SUM_TREE, NULL);
    /* A value goes twice around the ring. */
    if (2 * (net.ranks - 1) * t.options.alpha < t.best)
        time_rival(&t, TALLY_SUM_RING, NULL);
    if (all_shapes) butterfly_shapes(&net, BUTTERFLY_ANY, bytes, 1, time_shape, &t);
    return seconds / t.best;
}

int main(int argc, char **argv)
{
    const bool smallest = argc > 1 && strcmp(argv[1], "--smallest") == 0;
    const double beta = argc > 1 && !smallest ? strtod(argv[1], NULL) : 8e-9;
    double worst = 0, deviation = 0;
    int hosts[MAX_RANKS];

    for (int r = 0; r < MAX_RANKS; r++)
        hosts[r] = r;
    if (!(beta > 0))
        check(TALLY_FAIL(OPTION, "%s is no positive number of seconds per byte",
                         argv[1]));
    puts(
        "| ranks | 5 us | 50 us | 500 us | 5 ms | 50 ms |\n| --- | --- | --- | --- | --- | --- |");
    for (size_t i = 0; i < (smallest ? 2 : COUNT(rank_counts)); i++) {
        tally_nodes *nodes;

        check(tally_nodes_open(&nodes, hosts, rank_counts[i]));
        printf("| %d |", rank_counts[i]);
        for (size_t k = 0; k < COUNT(latencies); k++) {
            const sim options = {.ranks = (uint64_t)rank_counts[i],
                                 .node = 1,
                                 .alpha = latencies[k],
                                 .beta = beta,
                                 .gap = 10e-6};
            double largest = 0;
            size_t at = 0;

            for (size_t bytes = 1 << 10; bytes <= 64 << 20; bytes *= 4) {
                const trial t = {options, bytes / sizeof(tally_real), (double)INFINITY,
                                 nodes};
                const double ratio = compare(t, argc > 2, &deviation);

                if (ratio > largest) at = bytes;
                largest = fmax(largest, ratio);
            }
            printf(" %.2f", largest);
            if (largest >= 1.005) printf(" at %zu KiB", at >> 10);
            printf(" |");
            worst = fmax(worst, largest);
        }
        puts("");
        fflush(stdout);
        tally_nodes_close(nodes);
    }
    printf(
        "\nlargest ratio %.3f; the replay differs from --comm sim by at most %.2g %%\n",
        worst, 100 * deviation);
    return 0;
}
