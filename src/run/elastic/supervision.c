/* supervision.c — what a rank knows of the supervisor of `tally launch --elastic`.
 *
 * The other end of the socket is cli/elastic/rank.c. */

#include "run/elastic/supervision.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

static const double femtoseconds = 1e15; /* in a second */

supervision supervision_find(void)
{
    char *text = getenv(TALLY_SUPERVISION);
    supervision s = {.socket = -1};

    if (!text) return s;
    s.socket = (int)strtol(text, &text, 10);
    s.launch = strtoull(text, &text, 10);
    s.saved = strtoull(text, &text, 10);
    s.seconds = strtoull(text, &text, 10);
    s.failures = strtoull(text, &text, 10);
    s.previous.interval = strtoull(text, &text, 10);
    s.previous.link.alpha = (double)strtoull(text, &text, 10) / femtoseconds;
    s.previous.link.beta = (double)strtoull(text, &text, 10) / femtoseconds;
    s.previous.link.gap = (double)strtoull(text, &text, 10) / femtoseconds;
    s.awaits_host = getenv(TALLY_AWAITS_HOST);
    s.has_trained = getenv(TALLY_HAS_TRAINED);
    return s;
}

bool supervision_has_launched(uint64_t job)
{
    const uint64_t supervisor = supervision_find().launch >> SUPERVISION_LAUNCH_BITS;

    return supervisor && job >> SUPERVISION_LAUNCH_BITS == supervisor;
}

/* The byte stays in the socket, for later polls. */
supervision_request supervision_poll(const supervision *s)
{
    unsigned char request = SUPERVISION_NOTHING;

    if (recv(s->socket, &request, 1, MSG_PEEK | MSG_DONTWAIT) != 1)
        return SUPERVISION_NOTHING;
    return (supervision_request)request;
}

void supervision_report(const supervision *s, const char *type, uint64_t value)
{
    char line[128];
    int n = snprintf(line, sizeof line, "{\"type\":\"%s\",\"value\":%" PRIu64 "}\n",
                     type, value);

    if (s->launch) send(s->socket, line, (size_t)n, MSG_NOSIGNAL);
}

void supervision_report_text(const supervision *s, const char *type, const char *text)
{
    char line[512];
    int n = snprintf(line, sizeof line, "{\"type\":\"%s\",\"text\":\"%.400s\"}\n", type,
                     text);

    if (s->launch) send(s->socket, line, (size_t)n, MSG_NOSIGNAL);
}

void supervision_report_estimates(const supervision *s, launch_estimates e)
{
    char text[MAX_ESTIMATES_BYTES];

    snprintf(text, sizeof text, "%" PRIu64 " %.0f %.0f %.0f", e.interval,
             e.link.alpha * femtoseconds, e.link.beta * femtoseconds,
             e.link.gap * femtoseconds);
    supervision_report_text(s, "estimates", text);
}
