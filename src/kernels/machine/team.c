/* team.c — threads of this process that share one piece of work at a time.
 *
 * A training step alternates products of 50 us with short serial stretches.  A helper
 * therefore waits in three stages, and never holds a core that somebody else could use:
 * it spins for some 20 us, yields for up to a millisecond, and then sleeps.  Yielding
 * bridges the wait for a slower thread; waking an idle core can take 100 us.
 * (OpenMP's helpers spin for milliseconds: with two of its threads on a busy machine a
 * step took 1.5, 5 and 13 times as long in three runs.)
 *
 * Helpers are started when they are first needed and live as long as the process.  One word
 * announces a round and its number of parts, so a helper without a part reads nothing else
 * and nobody waits for it.  The others report on cache lines of their own. */

#include "kernels/machine/team.h"

#include "base/system/clock.h"
#include "base/system/thread.h"
#include "kernels/machine/simulated_team.h"

#include <assert.h>
#include <pthread.h>
#include <sched.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { SPINS = 1000 };

static const double yield_seconds = 1e-3;

/* A round is announced as its number times ROUND, plus its parts. */
enum { ROUND = 2 * TALLY_TEAM_MOST, LINE = 64 };

typedef struct helper {
    alignas(
        LINE) _Atomic(uint64_t) finished; /* the last round in which it had a part */
} helper;

typedef struct team {
    alignas(LINE) _Atomic(uint64_t) round;
    void (*work)(void *context, size_t part);
    void *context;
    alignas(LINE) pthread_mutex_t used; /* by the caller whose round it is */
    size_t helpers;                     /* started so far */
    atomic_size_t sleepers;
    pthread_mutex_t mutex; /* guards `round` for those who sleep */
    pthread_cond_t begun;
    helper helper[TALLY_TEAM_MOST];
} team;

static team us = {.used = PTHREAD_MUTEX_INITIALIZER,
                  .mutex = PTHREAD_MUTEX_INITIALIZER,
                  .begun = PTHREAD_COND_INITIALIZER};

static _Thread_local bool is_in_part;

/* Tells the core that this is a spin, so that it saves power and its sibling runs. */
static void pause_briefly(void)
{
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb"); /* most cores treat yield as no operation */
#endif
}

/* Returns a later round. */
static uint64_t await_round(uint64_t last)
{
    uint64_t round;

    for (int i = 0; i < SPINS; i++) {
        round = atomic_load_explicit(&us.round, memory_order_acquire);
        if (round != last) return round;
        pause_briefly();
    }
    const double end = tally_monotonic_seconds() + yield_seconds;

    while ((round = atomic_load(&us.round)) == last && tally_monotonic_seconds() < end)
        sched_yield();
    if (round != last) return round;
    pthread_mutex_lock(&us.mutex);
    atomic_fetch_add(&us.sleepers, 1);
    while ((round = atomic_load(&us.round)) == last)
        pthread_cond_wait(&us.begun, &us.mutex);
    atomic_fetch_sub(&us.sleepers, 1);
    pthread_mutex_unlock(&us.mutex);
    return round;
}

/* Its part is its index in us.helper, from 1. */
static void *help(void *self)
{
    helper *h = self;
    const size_t part = (size_t)(h - us.helper);

    is_in_part = true;
    for (uint64_t round = atomic_load(&h->finished);;) {
        round = await_round(round);
        if (part >= round % ROUND) continue;
        us.work(us.context, part);
        atomic_store_explicit(&h->finished, round, memory_order_release);
    }
    return NULL;
}

static void start_helpers(size_t wanted)
{
    pthread_t thread;

    while (us.helpers < wanted) {
        helper *h = &us.helper[us.helpers + 1];

        atomic_store(&h->finished, atomic_load(&us.round));
        if (tally_thread_start(&thread, NULL, help, h)) break;
        pthread_detach(thread);
        us.helpers++;
    }
}

static uint64_t begin(size_t parts, void (*work)(void *context, size_t part),
                      void *context)
{
    const uint64_t round = (atomic_load(&us.round) / ROUND + 1) * ROUND + parts;

    us.work = work;
    us.context = context;
    atomic_store(&us.round, round);
    if (atomic_load(&us.sleepers) == 0) return round;
    pthread_mutex_lock(&us.mutex);
    pthread_cond_broadcast(&us.begun);
    pthread_mutex_unlock(&us.mutex);
    return round;
}

void tally_team_pause(int *spins)
{
    if (*spins < SPINS) {
        ++*spins;
        pause_briefly();
    } else {
        sched_yield();
    }
}

static void await_helpers(uint64_t round)
{
    int spins = 0;

    for (const helper *h = us.helper + 1; h < us.helper + round % ROUND; h++)
        while (atomic_load_explicit(&h->finished, memory_order_acquire) != round)
            tally_team_pause(&spins);
}

void tally_team_share(size_t parts, void (*work)(void *context, size_t part),
                      void *context)
{
    size_t alone = 0; /* the first part that nobody else does */

    assert(parts <= TALLY_TEAM_MOST);
    if (simulated_team_is_active()) {
        simulated_team_share(parts, work, context);
        return;
    }
    if (parts > 1 && !is_in_part) {
        pthread_mutex_lock(&us.used);
        start_helpers(parts - 1);
        alone = parts <= us.helpers ? parts : us.helpers + 1;
        const uint64_t round = begin(alone, work, context);

        is_in_part = true;
        work(context, 0);
        is_in_part = false;
        await_helpers(round);
        pthread_mutex_unlock(&us.used);
    }
    for (size_t part = alone; part < parts; part++)
        work(context, part);
}

size_t tally_team_take(atomic_size_t *queue)
{
    size_t task;

    if (simulated_team_take(&task)) return task;
    return atomic_fetch_add_explicit(queue, 1, memory_order_relaxed);
}
