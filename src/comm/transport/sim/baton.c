/* baton.c — threads of which exactly one runs: the one with the lowest virtual clock.
 *
 *     next = argmin over runners of (blocked ? key : clock, index)
 *
 * Each runner waits on its own semaphore, which the previous holder posts, so all
 * that runners do is ordered: what they share needs no other lock, and the order is the
 * same in every run.  The holder knows its rival (the next best), which only the holder
 * itself can change, so a yield that keeps the baton costs two comparisons. */

#include "comm/transport/sim/baton.h"

#include "comm/transport/local.h"

#include <math.h>
#include <stdlib.h>

static double key_of(const tally_runner *r)
{
    if (r->ended) return (double)INFINITY;
    return r->blocked ? r->key : r->clock;
}

static bool comes_before(const tally_baton *b, int i, int k)
{
    double first = key_of(&b->runners[i]), second = key_of(&b->runners[k]);

    return first < second || (i < k && !(second < first));
}

/* The best of all but `me`; -1 when none of them can run. */
static int find_rival(const tally_baton *b, int me)
{
    int best = -1;

    for (int i = 0; i < b->count; i++) {
        if (i == me || isinf(key_of(&b->runners[i]))) continue;
        if (best < 0 || comes_before(b, i, best)) best = i;
    }
    return best;
}

static void wait_for_turn(tally_baton *b, int me)
{
    while (sem_wait(&b->runners[me].turn) != 0)
        continue; /* interrupted by a signal */
    b->rival = find_rival(b, me);
}

static void hand_over(tally_baton *b, int next)
{
    sem_post(&b->runners[next].turn);
}

static void switch_to(tally_baton *b, int next, int me)
{
    if (next == me) return;
    hand_over(b, next);
    wait_for_turn(b, me);
}

/* Nobody can run: all who are blocked wake up to say so. */
static void give_up(tally_baton *b, int me)
{
    b->stuck(b->context);
    for (int i = 0; i < b->count; i++)
        if (b->runners[i].blocked) b->runners[i].stuck = true;
    tally_baton_wake_all(b, me);
}

void tally_baton_wake_all(tally_baton *b, int me)
{
    for (int i = 0; i < b->count; i++)
        if (b->runners[i].blocked) b->runners[i].key = b->runners[i].clock;
    b->rival = find_rival(b, me);
}

void tally_baton_yield(tally_baton *b, int me)
{
    if (b->rival >= 0 && comes_before(b, b->rival, me)) switch_to(b, b->rival, me);
}

bool tally_baton_block(tally_baton *b, int me, double key)
{
    tally_runner *r = &b->runners[me];

    r->blocked = true;
    r->key = fmax(key, r->clock);
    if (b->rival < 0 && isinf(r->key)) give_up(b, me);
    if (b->rival >= 0 && comes_before(b, b->rival, me)) switch_to(b, b->rival, me);
    r->blocked = false;
    r->clock = fmax(r->clock, r->key);
    bool stuck = r->stuck;
    r->stuck = false;
    return !stuck;
}

void tally_baton_hasten(tally_baton *b, int who, double key)
{
    tally_runner *r = &b->runners[who];

    if (!r->blocked || r->key <= key) return;
    r->key = fmax(key, r->clock);
    if (b->rival < 0 || comes_before(b, who, b->rival)) b->rival = who;
}

/* The last thing a runner does. */
static void end(tally_baton *b, int me)
{
    bool anyone = false;

    b->runners[me].ended = true;
    for (int i = 0; i < b->count; i++)
        anyone = anyone || !b->runners[i].ended;
    if (!anyone) return;
    if (b->rival < 0) give_up(b, me);
    hand_over(b, b->rival);
}

static void *run(void *argument)
{
    tally_runner *r = argument;
    tally_baton *b = r->baton;
    int me = (int)(r - b->runners);

    wait_for_turn(b, me);
    if (!b->called_off) b->work(b->context, me);
    end(b, me);
    return NULL;
}

tally_status tally_baton_open(tally_baton *b, int count)
{
    *b = (tally_baton){.count = count, .rival = -1};
    b->runners = calloc((size_t)count, sizeof *b->runners);
    if (!b->runners) return TALLY_FAIL(MEMORY, "no memory for %d ranks", count);
    for (int i = 0; i < count; i++) {
        sem_init(&b->runners[i].turn, 0, 0);
        b->runners[i].baton = b;
    }
    return TALLY_OK;
}

void tally_baton_close(tally_baton *b)
{
    if (!b->runners) return;
    for (int i = 0; i < b->count; i++)
        sem_destroy(&b->runners[i].turn);
    free(b->runners);
    *b = (tally_baton){0};
}

tally_status tally_baton_run(tally_baton *b)
{
    int started = 0, wanted = b->count;

    /* Starts threads until one fails; they wait for the baton. */
    while (started < wanted && tally_rank_thread_start(&b->runners[started].thread, run,
                                                       &b->runners[started]) == 0)
        started++;
    if (started == 0) return TALLY_FAIL(MEMORY, "cannot start a thread");
    b->called_off = started < wanted;
    for (int i = started; i < wanted; i++)
        b->runners[i].ended = true;
    hand_over(b, 0);
    for (int i = 0; i < started; i++)
        pthread_join(b->runners[i].thread, NULL);
    if (started < wanted)
        return TALLY_FAIL(MEMORY, "cannot start %d threads: only %d started", wanted,
                          started);
    return TALLY_OK;
}
