/* running_clock.c — the monotonic clock without the gaps between its readings.
 *
 * A gap of more than three ticks is a pause.  One tick of it counts, so that a process that seldom
 * gets a CPU still reaches its timeouts. */

#include "base/system/running_clock.h"

#include "base/system/clock.h"

#include <math.h>
#include <pthread.h>
#include <stddef.h>

enum { KEPT_PAUSES = 64, MAX_GAP_TICKS = 3 };

static const double tick = TALLY_CLOCK_TICK_MS / 1e3;

typedef struct pause_span {
    double begin, end;
} pause_span;

static pthread_mutex_t lock =
    PTHREAD_MUTEX_INITIALIZER;      /* for writing, and for `pauses` */
static _Atomic double last_reading; /* monotonic; 0: none */
static _Atomic double paused;       /* the sum of all pauses */
static _Atomic double resumed;      /* this clock at the last pause */
static pause_span pauses[KEPT_PAUSES];
static size_t pause_count;

static void record_reading(double now)
{
    pthread_mutex_lock(&lock);
    const double last = last_reading;

    if (last > 0 && now - last > MAX_GAP_TICKS * tick) {
        const pause_span p = {last + tick, now};

        pauses[pause_count++ % KEPT_PAUSES] = p;
        resumed = p.begin - paused;
        paused = paused + (p.end - p.begin);
    }
    last_reading = fmax(last, now);
    pthread_mutex_unlock(&lock);
}

double tally_running_seconds_at(double monotonic)
{
    if (monotonic - last_reading > tick / 10) record_reading(monotonic);
    const double running = monotonic - paused;

    /* The caller may have taken its reading just before a pause. */
    return fmax(running, resumed);
}

double tally_running_seconds(void)
{
    return tally_running_seconds_at(tally_monotonic_seconds());
}

double tally_running_part(double seconds)
{
    const double now = tally_monotonic_seconds(), since = now - seconds;

    record_reading(now);
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < pause_count && i < KEPT_PAUSES; i++)
        seconds -= fmax(0, pauses[i].end - fmax(pauses[i].begin, since));
    pthread_mutex_unlock(&lock);
    return fmax(0, seconds);
}

int tally_running_sleep_ms(double due)
{
    return (int)ceil(
        fmin(1e3 * fmax(0, due - tally_running_seconds()), TALLY_CLOCK_TICK_MS));
}
