/* failure_detector.h — the failure detector: a thread that knows which processes of a job remain. */

#ifndef TALLY_COMM_RECOVERY_FAILURE_DETECTOR_H
#define TALLY_COMM_RECOVERY_FAILURE_DETECTOR_H

#include "tally/comm.h"

#include "comm/recovery/process.h"

typedef struct tally_lifeline tally_lifeline;
struct tally_datagrams;

/* The detector's thread makes both calls. */
typedef struct tally_lifeline_terms {
    double timeout; /* seconds of silence after which a process is given up */
    /* Once for each process that has died or that a quorum has excluded. */
    void (*lost)(void *context, int process);
    /* This process must end at once, since others may take over its ranks: they have
     * excluded it (TALLY_ABORTED), or it has no quorum or its detector has failed
     * (TALLY_NETWORK).  No call follows this one. */
    void (*stop)(void *context, tally_status status, const char *message);
    void *context;
} tally_lifeline_terms;

/* Starts the detector on a comm with one rank per process.  Fails with TALLY_NETWORK if
 * datagrams do not pass between the processes.  Close it after a failure too.
 * Collective. */
tally_status tally_lifeline_open(tally_lifeline **l, tally_comm *c,
                                 const tally_lifeline_terms *terms);

/* The local part of open.  It takes over the channel and the allocated array of one entry
 * per process, also when it fails. */
tally_status tally_lifeline_start(tally_lifeline **l, struct tally_datagrams *channel,
                                  tally_process *processes,
                                  const tally_lifeline_terms *terms);
void tally_lifeline_close(tally_lifeline *l); /* NULL is fine */

#endif
