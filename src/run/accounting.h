/* accounting.h — the time and the bytes of a job, as metrics.  usage.h has them by purpose. */

#ifndef TALLY_RUN_ACCOUNTING_H
#define TALLY_RUN_ACCOUNTING_H

#include "tally/run.h"

/* One rank's counters at a step.  All pointers are borrowed. */
typedef struct job_counters {
    struct tally_metrics *metrics; /* NULL: this rank writes none */
    uint64_t step;
    tally_comm *comm;
    const tally_spent *spent;
    const tally_tale *workers; /* of an asynchronous run, or NULL */
    uint64_t sent, sent_away;  /* gradients, weights, activations and statistics */
} job_counters;

job_counters job_counters_of(const tally_run *run);

/* The initial value of run->metric: logs a value at the run's current step.  Local. */
tally_status run_log(tally_run *run, const char *name, double value);

/* Logs the seconds and bytes of this process so far.  Local. */
tally_status job_counters_log(const job_counters *c);

/* Logs the totals of every rank over its last `steps`, and result->ledger.  Sets the bytes
 * per step of the result.  Collective. */
tally_status job_counters_log_ranks(const job_counters *c, uint64_t steps,
                                    tally_result *result);

/* Logs a parameter server's staleness histogram and workers; stats may be NULL.  Local. */
tally_status job_counters_log_server(const job_counters *c, const tally_tale *stats);

#endif
