/* progress.c — progress messages while a data source takes long to open.
 *
 * The listener is thread-local, so a source needs no reference to its caller. */

#include "data/progress.h"

#include "base/system/clock.h"

#include <stdio.h>
#include <string.h>

static const double interval = 10; /* seconds */

static _Thread_local tally_progress *listener;

void tally_progress_listen(tally_progress *p)
{
    listener = p && p->tell ? p : NULL;
    if (listener) listener->last = tally_monotonic_seconds();
}

void tally_progress_report(size_t done, size_t total, const char *what)
{
    char message[256];

    if (!listener || tally_monotonic_seconds() - listener->last < interval) return;
    listener->last = tally_monotonic_seconds();
    snprintf(message, sizeof message, "data %.*s: %zu of %zu %s",
             (int)strcspn(listener->source, ":"), listener->source, done, total, what);
    listener->tell(listener->context, message);
}
