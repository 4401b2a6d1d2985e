/* reports.c — what the ranks have reported to the launcher, and the exit code that follows. */

#include "cli/launch/monitor/reports.h"

#include "base/system/rank_report.h"

#include <ctype.h>
#include <stdlib.h>

static const char mark[] = TALLY_REPORT_MARK;

enum { EVENT_AT = sizeof mark - 1, MAX_DIGITS = 3 };

static void take(rank_reports *r, char event, int code)
{
    r->started += event == RANK_STARTED;
    r->training |= event == RANK_TRAINING;
    r->recovered |= event == RANK_RECOVERED;
    r->excluded |= event == RANK_EXCLUDED;
    if (event == RANK_ABORTED) r->aborted = code;
    if (event == RANK_EXITED) r->exited[code % 256] = true;
}

static bool continues_report(size_t at, char c)
{
    if (at < EVENT_AT) return c == mark[at];
    if (at == EVENT_AT) return islower((unsigned char)c);
    return c == '\n' || (isdigit((unsigned char)c) && at <= EVENT_AT + MAX_DIGITS);
}

void reports_read(rank_reports *r, report_stream *s, tally_passage bytes,
                  tally_strbuf *other)
{
    for (size_t i = 0; i < bytes.n; i++) {
        const char c = bytes.at[i];

        if (s->count && !continues_report(s->count, c)) {
            tally_strbuf_add(other, s->held, s->count);
            s->count = 0;
        }
        if (!continues_report(s->count, c)) {
            tally_strbuf_add(other, &c, 1);
        } else if (c != '\n') {
            s->held[s->count++] = c;
        } else {
            s->held[s->count] = '\0';
            take(r, s->held[EVENT_AT], (int)strtol(s->held + EVENT_AT + 1, NULL, 10));
            s->count = 0;
        }
    }
}

/* A process that has timed out under --survive does not decide: the others may finish the run. */
int reports_exit_code(const rank_reports *r)
{
    for (int code = 255; code >= 0; code--)
        if (r->exited[code] &&
            !(r->excluded && (code == TALLY_NETWORK || code == TALLY_ABORTED)))
            return code ? code : r->aborted;
    if (r->aborted) return r->aborted;
    return r->excluded ? TALLY_NETWORK : -1;
}
