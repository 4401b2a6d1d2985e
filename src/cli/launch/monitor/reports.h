/* reports.h — what the ranks have reported to the launcher, and the exit code that follows. */

#ifndef TALLY_CLI_LAUNCH_REPORTS_H
#define TALLY_CLI_LAUNCH_REPORTS_H

#include "base/strbuf.h"

/* Starts as {0}. */
typedef struct rank_reports {
    uint64_t started; /* ranks */
    bool training, recovered, excluded;
    int aborted;      /* the code with which a rank has ended all; 0: none has */
    bool exited[256]; /* by exit code */
} rank_reports;

/* What may be the beginning of a report.  Starts as {0}. */
typedef struct report_stream {
    char held[32];
    size_t count;
} report_stream;

/* Takes the reports out of the next bytes of a stream, and appends the rest to `other`. */
void reports_read(rank_reports *r, report_stream *s, tally_passage bytes,
                  tally_strbuf *other);

/* The exit code of a run under recovery; -1 if no rank has reported an end. */
int reports_exit_code(const rank_reports *r);

#endif
