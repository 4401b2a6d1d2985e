/* request.h — the arguments of `tally bench scaling`. */

#ifndef TALLY_TOOLS_BENCH_SCALING_REQUEST_H
#define TALLY_TOOLS_BENCH_SCALING_REQUEST_H

#include "plan/request/settings.h"
#include "run/config/config.h"
#include "tools/bench/fairness/fairness.h"
#include "tools/console/sizes.h"

/* Shared by the ranks of a process. */
typedef struct scaling_request {
    const char *baseline_text;
    bench_fairness fairness;
    bench_call call;
    /* Set by scaling_request_read. */
    cli_sizes hosts; /* ascending, from 1; none: as the communicator allows */
    bench_candidate job, baseline; /* on several hosts, and on one */
} scaling_request;

/* The `read` of its bench_topic.  The caller closes both candidates. */
tally_status scaling_request_read(void *request, const settings *given);

/* *hosts <- the host counts to measure on c.  Returns TALLY_OPTION.  Local. */
tally_status scaling_request_hosts(const scaling_request *r, const tally_comm *c,
                                   cli_sizes *hosts);

#endif
