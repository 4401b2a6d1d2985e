/* progress.c — progress messages while a data source takes long to open.
 *
 * The listener is thread-local, so a source needs no reference to its caller. */

#include "data/progress.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

static const double interval = 10; /* seconds */

static _Thread_local tally_progress *listener;

static double now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

void tally_progress_listen(tally_progress *p)
{
    listener = p && p->tell ? p : NULL;
    if (listener) listener->last = now();
}

void tally_progress_report(size_t done, size_t total, const char *what)
{
    char message[256];

    if (!listener || now() - listener->last < interval) return;
    listener->last = now();
    snprintf(message, sizeof message, "data %.*s: %zu of %zu %s",
             (int)strcspn(listener->source, ":"), listener->source, done, total, what);
    listener->tell(listener->context, message);
}
