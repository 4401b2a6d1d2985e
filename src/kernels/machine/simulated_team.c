/* simulated_team.c — one core stands in for the threads of a large node.
 *
 *     time of a region = max(longest part, all parts x b / B) + barrier
 *
 * B is the memory bandwidth that the threads share, and b that of this core.  The second term
 * applies to loops over arrays, and not to matrix products.  It assumes that such a loop moves as
 * many bytes as a core can, so it is pessimistic for one that computes much or stays in the cache.
 * Part p of n takes the tasks p, p + n, ... of a queue, and no part steals work.  NUMA and traffic
 * between caches are not modeled. */

#include "kernels/machine/simulated_team.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/system/clock.h"

#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

static const double barrier_seconds = 2e-6;

static _Atomic double shared_bandwidth;

static struct {
    double bandwidth; /* bytes per second */
    double read_cost; /* seconds for a reading of the clock */
} core;

static thread_local struct {
    bool is_in_region, is_streaming;
    size_t next_task, stride; /* the stride is 0 where tasks come from the real queue */
    simulated_team_totals totals;
    double speed;
} self = {.speed = 1};

double simulated_team_set(double bandwidth)
{
    self.speed = 1;
    return atomic_exchange(&shared_bandwidth, bandwidth);
}

bool simulated_team_is_active(void)
{
    return atomic_load_explicit(&shared_bandwidth, memory_order_relaxed) > 0;
}

void simulated_team_set_speed(double speed)
{
    self.speed = speed;
}

void simulated_team_set_streaming(bool is_streaming)
{
    if (self.is_in_region) self.is_streaming = is_streaming;
}

simulated_team_totals simulated_team_read_totals(void)
{
    return self.totals;
}

/* Reads and writes each cache line of an array that exceeds the caches.  A core needs several
 * streams to reach its bandwidth, as in an optimizer. */
static double measure_bandwidth(void)
{
    enum { BYTES = 128 << 20, LINE = 64, STREAMS = 8, PASSES = 3 };

    static const double typical = 10e9;
    TALLY_SCOPED uint8_t *array = tally_allocate(BYTES, 1);
    volatile uint8_t *bytes = array;
    double seconds = (double)INFINITY;

    if (!array) return typical;
    for (int pass = 0; pass < PASSES; pass++) {
        const double start = tally_thread_seconds();

        for (size_t i = 0; i < BYTES / STREAMS; i += LINE)
            for (size_t j = i; j < BYTES; j += BYTES / STREAMS)
                bytes[j] = 1;
        seconds = fmin(seconds, tally_thread_seconds() - start);
    }
    return seconds > 0 ? 2.0 * BYTES / seconds : typical;
}

static void measure_core(void)
{
    enum { READINGS = 32 };

    const double start = tally_thread_seconds();

    core.bandwidth = measure_bandwidth();
    core.read_cost = (double)INFINITY;
    for (int i = 0; i < READINGS; i++) {
        const double before = tally_thread_seconds();

        core.read_cost = fmin(core.read_cost, tally_thread_seconds() - before);
    }
    tally_thread_seconds_add(start - tally_thread_seconds());
}

static void run_region(size_t parts, void (*work)(void *context, size_t part),
                       void *context)
{
    const double start = tally_thread_seconds();
    double now = start, longest = 0, sum = 0;

    for (size_t part = 0; part < parts; part++) {
        const double before = now;

        self.next_task = part;
        work(context, part);
        now = tally_thread_seconds();
        const double seconds = fmax(now - before - core.read_cost, 0);

        longest = fmax(longest, seconds);
        sum += seconds;
    }
    const double memory =
        self.is_streaming ? sum * self.speed * core.bandwidth / shared_bandwidth : 0;
    const double path = fmax(longest, memory) + barrier_seconds;

    tally_thread_seconds_add(path - (now - start) - fmin(core.read_cost, path));
    self.totals.work += sum;
    self.totals.path += path;
    self.totals.stall += fmax(memory - longest, 0);
    self.totals.regions++;
}

/* A region within a part stays in that part, as with real threads. */
void simulated_team_share(size_t parts, void (*work)(void *context, size_t part),
                          void *context)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const size_t outer_stride = self.stride;

    if (parts > 1 && !self.is_in_region) {
        pthread_once(&once, measure_core);
        self.is_in_region = true;
        self.stride = parts;
        run_region(parts, work, context);
        self.is_in_region = self.is_streaming = false;
    } else {
        self.stride = 0;
        for (size_t part = 0; part < parts; part++)
            work(context, part);
    }
    self.stride = outer_stride;
}

bool simulated_team_take(size_t *task)
{
    if (self.stride == 0) return false;
    *task = self.next_task;
    self.next_task += self.stride;
    return true;
}
