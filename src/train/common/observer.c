/* observer.c — messages to the user of a run. */

#include "train/common/observer.h"

#include <stdarg.h>
#include <stdio.h>

static void tell(const tally_run *run, void (*callback)(void *, const char *),
                 const char *format, va_list arguments) TALLY_PRINTF(3, 0);

static void tell(const tally_run *run, void (*callback)(void *, const char *),
                 const char *format, va_list arguments)
{
    char message[2048];

    if (!callback || run->comm->rank != 0) return;
    vsnprintf(message, sizeof message, format, arguments);
    callback(run->observer.context, message);
}

void run_say(const tally_run *run, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    tell(run, run->observer.said, format, arguments);
    va_end(arguments);
}

void run_warn(const tally_run *run, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    tell(run, run->observer.warned, format, arguments);
    va_end(arguments);
}

void run_alarm(const tally_run *run, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    tell(run, run->observer.alarmed ? run->observer.alarmed : run->observer.warned,
         format, arguments);
    va_end(arguments);
}
