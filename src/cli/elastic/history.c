/* history.c — OUT/elastic.json. */

#include "cli/elastic/history.h"

#include "tally/tally.h"

#include "base/printable.h"
#include "cli/elastic/channel.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

enum { MAX_EVENTS = 1000 };

static int64_t milliseconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void random_name(char text[17])
{
    uint64_t bits;

    if (getrandom(&bits, sizeof bits, 0) != sizeof bits)
        bits = (uint64_t)milliseconds() << 22 ^ (uint64_t)getpid();
    snprintf(text, 17, "%016" PRIx64, bits);
}

void history_open(history *h, const char *command)
{
    *h = (history){.events = json_array(), .term = milliseconds()};
    random_name(h->id);
    snprintf(h->command, sizeof h->command, "%s", command);
}

void history_close(history *h)
{
    json_decref(h->events);
    json_decref(h->options);
}

void history_adopt(history *h, const json_t *stored)
{
    json_t *events = json_object_get(stored, "events");

    if (!json_is_array(events)) return;
    snprintf(h->id, sizeof h->id, "%s", tally_json_text_at(stored, "id"));
    h->launch = message_number(stored, "launch");
    h->ranks = message_number(stored, "ranks");
    h->threads = message_number(stored, "threads");
    snprintf(h->kernels, sizeof h->kernels, "%s",
             tally_json_text_at(stored, "kernels"));
    h->saved = message_number(stored, "saved");
    json_array_extend(events, h->events);
    json_decref(h->events);
    h->events = json_incref(events);
}

void history_raise_term(history *h, int64_t earlier)
{
    if (h->term <= earlier) h->term = earlier + 1;
}

int64_t history_launch_id(const history *h)
{
    return h->term << SUPERVISION_LAUNCH_BITS |
           (h->launch & ((1 << SUPERVISION_LAUNCH_BITS) - 1));
}

void history_add(history *h, bool prints, const char *format, ...)
{
    va_list arguments;
    char text[1024];

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    tally_printable_make(text);
    if (prints) fprintf(stderr, "tally launch: %s\n", text);
    json_array_append_new(h->events, json_pack("{s:f, s:I, s:s}", "time",
                                               (double)milliseconds() / 1000, "step",
                                               (json_int_t)h->saved, "text", text));
    while (json_array_size(h->events) > MAX_EVENTS)
        json_array_remove(h->events, 0);
    h->changed = true;
}

json_t *history_json(const history *h)
{
    return json_pack("{s:i, s:s, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:s, s:O*, s:O}",
                     "format", 1, "version", TALLY_VERSION, "id", h->id, "command",
                     h->command, "term", (json_int_t)h->term, "launch",
                     (json_int_t)h->launch, "ranks", (json_int_t)h->ranks, "saved",
                     (json_int_t)h->saved, "threads", (json_int_t)h->threads, "kernels",
                     h->kernels, "options", h->options, "events", h->events);
}
