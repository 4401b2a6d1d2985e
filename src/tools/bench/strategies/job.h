/* job.h — the job on which `bench predict` and `bench exchange` compare the four strategies. */

#ifndef TALLY_TOOLS_BENCH_STRATEGIES_JOB_H
#define TALLY_TOOLS_BENCH_STRATEGIES_JOB_H

#include "comm/network.h"
#include "plan/request/settings.h"
#include "tools/bench/bench.h"
#include "tools/bench/html/html.h"

enum {
    STRATEGIES_MAX = 6,
    STRATEGIES_MAX_LINKS = 8,
    STRATEGIES_HIDDEN_LAYERS = 8,
    STRATEGIES_STEPS = 1000
};

typedef struct strategies_job {
    const char *parameter_text, *compute_text; /* as given, or NULL */
    bool bare, has_gpus;
    /* The other fields are set by strategies_job_read. */
    uint64_t parameters; /* 0: the options name the model */
    double compute;      /* seconds of a step on one rank; NAN: not given */
    cli_sizes hosts;
    const char *names[STRATEGIES_MAX + 1]; /* ends with NULL */
    settings request;                      /* as tally train would prepare it */
} strategies_job;

#define STRATEGIES_JOB_FLAGS(job, call)                                                \
    {.name = "parameters",                                                             \
     .text = &(job).parameter_text,                                                    \
     .value = "N",                                                                     \
     .help = "the size of the model, in place of --model and --data: 25M, 7B, 100MB"}, \
        {.name = "hosts",                                                              \
         .text = &(call).network.hosts,                                                \
         .value = "COUNTS",                                                            \
         .help = "numbers of hosts, as a list or a range that doubles: 8..256"},       \
        HTML_PLOTS_FLAG((call).plots),                                                 \
    {                                                                                  \
        .name = "html", .text = &(call).html, .value = "FILE",                         \
        .help = "also write an HTML page with plots of the four strategies"            \
    }

/* The caller closes the options of j->request, after a failure too.  Returns TALLY_OPTION. */
tally_status strategies_job_read(strategies_job *j, const bench_call *call,
                                 const settings *given);

/* Selects the strategies of a PyTorch program, unless the request names one. */
void strategies_job_use_gpus(strategies_job *j);

/* *request <- that of `tally train --strategy NAME` on so many ranks.  It is zeroed before, and
 * the caller closes its options. */
tally_status strategies_job_request(const strategies_job *j, const char *name,
                                    int ranks, settings *request);

/* The size of the data set that the request has in place of the job's, or 0 if it has the same. */
uint64_t strategies_job_samples(const strategies_job *j, const settings *request,
                                int ranks);

/* The options of the run that stands for one rank's computation.  The caller owns them.  NULL: see the error. */
json_t *strategies_job_options(const strategies_job *j);

/* The bytes on a link between the hosts, for a payload in so many messages. */
double strategies_wire_bytes(const strategies_job *j, const tally_network *net,
                             double payload, double messages);

#endif
