/* rank_report.c — how a rank tells `tally launch` what mpirun does not. */

#include "base/system/rank_report.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool reports_exit;

void tally_rank_report(tally_rank_event event, int code)
{
    const char *path = getenv(TALLY_REPORT_FILE);
    char line[48];

    if (!path) return;
    const int n =
        snprintf(line, sizeof line, TALLY_REPORT_MARK "%c%d\n", (int)event, code);
    const int file = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);

    if (file < 0 || write(file, line, (size_t)n) != n)
        (void)!write(STDERR_FILENO, line, (size_t)n);
    if (file >= 0) close(file);
}

void tally_rank_report_start(void)
{
    const char *events = getenv(TALLY_REPORT_EVENTS);

    if (!events) return;
    if (strchr(events, RANK_STARTED)) tally_rank_report(RANK_STARTED, 0);
    reports_exit = strchr(events, RANK_EXITED) != NULL;
    if (strchr(events, RANK_TRAINING))
        setenv(TALLY_REPORT_EVENTS, (const char[]){RANK_TRAINING, '\0'}, 1);
    else
        unsetenv(TALLY_REPORT_EVENTS);
}

bool tally_rank_reports_training(void)
{
    const char *events = getenv(TALLY_REPORT_EVENTS);

    return events && strchr(events, RANK_TRAINING);
}

void tally_rank_omit_exit_report(void)
{
    reports_exit = false;
}

bool tally_rank_reports_exit(void)
{
    return reports_exit;
}
