/* store.c — queries of the state of a server. */

#include "train/server/store/store.h"

#include "base/scalar.h"

#include <stdarg.h>
#include <stdio.h>

uint64_t tally_store_step(const tally_store *s)
{
    return tally_max(s->tickets.settled / (uint64_t)s->count, s->reporter.first);
}

uint64_t tally_store_slowest(const tally_store *s)
{
    uint64_t slowest = UINT64_MAX;

    for (int m = 0; m < s->count; m++) {
        const tally_client *p = &s->clients[m];

        if (p->presence != LOST && p->clock < slowest) slowest = p->clock;
    }
    return slowest == UINT64_MAX ? 0 : slowest;
}

double tally_store_now(const tally_store *s)
{
    return tally_now(s->job->comm);
}

void tally_server_tell(const tally_observer *o, void (*callback)(void *, const char *),
                       const char *format, ...)
{
    char message[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    if (callback) callback(o->context, message);
}

tally_status tally_store_failure(const tally_store *s)
{
    if (s->failure) tally_error_restore(&s->error);
    return s->failure;
}

bool tally_store_coordinates(const tally_store *s)
{
    return s->index == 0;
}

bool tally_store_ended_early(const tally_store *s)
{
    return step_reporter_total(&s->reporter) * (uint64_t)s->count < s->tickets.end;
}

bool tally_store_anyone_works(const tally_store *s)
{
    for (int m = 0; m < s->count; m++)
        if (s->clients[m].presence == WORKING) return true;
    return false;
}

int tally_store_present(const tally_store *s)
{
    int present = 0;

    for (int m = 0; m < s->count; m++)
        present += s->clients[m].presence != LOST;
    return present;
}
