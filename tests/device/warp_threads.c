/* warp_threads.c — the coroutines of a warp.
 *
 * In a round, each thread runs to its next warp operation and passes the turn on.  Then the scheduler
 * compares their operations, and publishes their values.  Every other warp runs its threads in reverse
 * order, so a missing __syncwarp shows whichever thread writes.
 *
 * It uses getcontext and setcontext, because AddressSanitizer forgets a stack's bounds of variables at
 * swapcontext. */

#include "device/warp_threads.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <ucontext.h>

#if __has_feature(address_sanitizer)
#    include <sanitizer/common_interface_defs.h>
#endif

enum { LANES = 32, STACK_BYTES = 1 << 17 };

typedef enum operation { END, SHUFFLE, BALLOT, SYNCHRONIZE } operation;

typedef struct coroutine {
    ucontext_t context;
    const void *stack;
    size_t stack_bytes;
    void *fake_stack; /* AddressSanitizer's */
    int lane;
    operation waits_at;
    int distance;
    double offered, published;
} coroutine;

warp_index threadIdx, blockIdx, blockDim;

static coroutine scheduler, lanes[LANES], *running = &scheduler, *previous;

static struct {
    void (*body)(const void *);
    const void *context;
    unsigned first_thread;
    bool is_reversed;
} warp;

/* ---- switching ---- */

static void leave_for(coroutine *next)
{
#if __has_feature(address_sanitizer)
    __sanitizer_start_switch_fiber(&running->fake_stack, next->stack,
                                   next->stack_bytes);
#endif
    previous = running;
    running = next;
    threadIdx.x = warp.first_thread + (unsigned)next->lane;
    setcontext(&next->context);
}

static void arrive(void)
{
#if __has_feature(address_sanitizer)
    __sanitizer_finish_switch_fiber(running->fake_stack, &previous->stack,
                                    &previous->stack_bytes);
#endif
}

static void switch_to(coroutine *next)
{
    volatile bool has_left = false;

    getcontext(&running->context);
    if (has_left) {
        arrive();
        return;
    }
    has_left = true;
    leave_for(next);
}

/* ---- the threads ---- */

[[noreturn]] static void fail(const char *what)
{
    fprintf(stderr, "warp emulator: %s, in the warp at thread %u of block %u\n", what,
            warp.first_thread, blockIdx.x);
    abort();
}

/* Returns when all threads have come here. */
static void meet(unsigned mask, operation at, int distance, double value)
{
    const int next = running->lane + (warp.is_reversed ? -1 : 1);

    if (mask != UINT32_MAX) fail("a warp operation has a partial mask");
    running->waits_at = at;
    running->distance = distance;
    running->offered = value;
    switch_to(next >= 0 && next < LANES ? &lanes[next] : &scheduler);
}

static void run_lane(void)
{
    arrive();
    for (;;) {
        warp.body(warp.context);
        meet(UINT32_MAX, END, 0, 0);
    }
}

double warp_shuffle_xor(unsigned mask, double value, int distance)
{
    if (distance < 0 || distance >= LANES) fail("a shuffle leaves the warp");
    meet(mask, SHUFFLE, distance, value);
    return lanes[running->lane ^ distance].published;
}

unsigned warp_ballot(unsigned mask, bool holds)
{
    unsigned bits = 0;

    meet(mask, BALLOT, 0, holds);
    for (int lane = 0; lane < LANES; lane++)
        bits |= (unsigned)lanes[lane].published << lane;
    return bits;
}

void warp_synchronize(unsigned mask)
{
    meet(mask, SYNCHRONIZE, 0, 0);
}

/* ---- the scheduler ---- */

static void create_lane(int lane)
{
    alignas(64) static char stacks[LANES][STACK_BYTES];
    coroutine *c = &lanes[lane];

    *c = (coroutine){.stack = stacks[lane], .stack_bytes = STACK_BYTES, .lane = lane};
    getcontext(&c->context);
    c->context.uc_stack = (stack_t){.ss_sp = stacks[lane], .ss_size = STACK_BYTES};
    makecontext(&c->context, run_lane, 0);
}

static void run_warp(void)
{
    do {
        switch_to(&lanes[warp.is_reversed ? LANES - 1 : 0]);
        for (coroutine *lane = lanes; lane < lanes + LANES; lane++) {
            if (lane->waits_at != lanes->waits_at || lane->distance != lanes->distance)
                fail("the threads diverge at a warp operation");
            lane->published = lane->offered;
        }
    } while (lanes->waits_at != END);
    warp.is_reversed = !warp.is_reversed;
}

void warp_launch(size_t blocks, unsigned block_threads, void (*body)(const void *),
                 const void *context)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&lock);
    for (int lane = 0; lane < LANES; lane++)
        if (!lanes[lane].stack) create_lane(lane);
    warp.body = body;
    warp.context = context;
    blockDim.x = block_threads;
    for (blockIdx.x = 0; blockIdx.x < blocks; blockIdx.x++)
        for (warp.first_thread = 0; warp.first_thread < block_threads;
             warp.first_thread += LANES)
            run_warp();
    pthread_mutex_unlock(&lock);
}
