/* progress.c — how far a data source has got with opening.
 *
 * The listener is thread-local, so a source needs no reference to its caller. */

#include "data/progress.h"

static thread_local tally_progress *listener;

tally_progress *tally_progress_listen(tally_progress *p)
{
    tally_progress *previous = listener;

    listener = p;
    return previous;
}

tally_progress *tally_progress_listener(void)
{
    return listener;
}

void tally_progress_report(size_t done, size_t total, const char *what)
{
    if (!listener) return;
    listener->what = what;
    listener->total = total;
    listener->done = done;
    listener->events++;
}

void tally_progress_advance(void)
{
    if (listener) listener->events++;
}

void tally_progress_warn(const char *message)
{
    if (listener && listener->warn) listener->warn(listener->context, message);
}
