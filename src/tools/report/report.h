/* report.h — writes a report, or TensorBoard events, from run folders. */

#ifndef TALLY_TOOLS_REPORT_REPORT_H
#define TALLY_TOOLS_REPORT_REPORT_H

#include "tools/report/charts.h"

typedef struct report_job {
    const char *out, *format, *plots,
        *tensorboard; /* as the flags give them; NULL: not given */
    const char *folders[REPORT_RUNS_MOST];
    size_t count; /* of folders; at least 1 */
} report_job;

/* Skips folders that cannot be read, unless none can. */
tally_status report_write(report_job *j);

#endif
