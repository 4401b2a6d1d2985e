/* usage.h — all bytes and all seconds of a run, by purpose. */

#ifndef TALLY_RUN_USAGE_H
#define TALLY_RUN_USAGE_H

#include "tally/run.h"

#include "comm/usage.h"

/* They add up to the time from the start of the process, or to that of the virtual clock. */
typedef struct run_seconds {
    double setup, training, evaluation, checkpoints, other, total;
} run_seconds;

typedef struct run_usage {
    bool is_open, is_complete;
    comm_usage at_open;
    double earlier_seconds;   /* of the process, before the run was opened */
    comm_bytes workers_setup; /* of the ranks that hold no weights */
    uint64_t settled_step;
    /* The totals, once the run is complete: */
    comm_bytes bytes; /* of all ranks */
    run_seconds seconds;
} run_usage;

/* Local. */
tally_status run_usage_open(tally_run *run);
void run_usage_close(tally_run *run);

/* Collects the setup traffic of ranks without weights, at the end of tally_run_open.
 * Collective. */
tally_status run_usage_end_setup(tally_run *run);

/* Adds what this rank sent for the run before it was opened.  Local. */
void run_usage_add(tally_run *run, const comm_bytes *earlier);

/* What this rank has sent since the run was opened.  Local. */
comm_bytes run_usage_own_bytes(const tally_run *run);

/* Completes the transfers of the steps so far and waits for the slowest rank, both in the time
 * of training.  Does nothing if it is repeated.  Collective over the ranks that hold weights. */
tally_status run_usage_settle(tally_run *run);

/* Settles, and calls `work` outside of the time of training.  Collective likewise. */
tally_status run_usage_interrupt(tally_run *run, comm_purpose purpose,
                                 tally_status (*work)(tally_run *run));

/* Adds up the ranks' counters.  Collective likewise. */
tally_status run_usage_complete(tally_run *run);

/* NULL unless the run has trained to its end, and this rank holds weights. */
const run_usage *run_usage_of(const tally_run *run);

#endif
