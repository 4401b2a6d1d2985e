/* failure_detector.h — a thread that detects which processes of a job have failed. */

#ifndef TALLY_COMM_RECOVERY_FAILURE_DETECTOR_H
#define TALLY_COMM_RECOVERY_FAILURE_DETECTOR_H

#include "tally/comm.h"

#include "comm/recovery/process.h"

typedef struct tally_failure_detector tally_failure_detector;
struct tally_datagrams;

/* The detector's thread makes both calls. */
typedef struct tally_failure_detector_config {
    double timeout; /* seconds of silence after which a process is given up */
    /* Once for each process that has died or that a quorum has excluded. */
    void (*lost)(void *context, int process);
    /* This process must end at once, since others may take over its ranks: they have
     * excluded it (TALLY_ABORTED), or it has no quorum or its detector has failed
     * (TALLY_NETWORK).  No call follows this one. */
    void (*stop)(void *context, tally_status status, const char *message);
    void *context;
} tally_failure_detector_config;

/* Starts the detector on a comm with one rank per process.  Fails with TALLY_NETWORK if
 * datagrams do not pass between the processes.  Close it after a failure too.
 * Collective. */
tally_status tally_failure_detector_open(tally_failure_detector **detector,
                                         tally_comm *c,
                                         const tally_failure_detector_config *config);

/* The local part of open.  It takes over the channel and the allocated array of one entry
 * per process, also when it fails. */
tally_status tally_failure_detector_start(tally_failure_detector **detector,
                                          struct tally_datagrams *channel,
                                          tally_process *processes,
                                          const tally_failure_detector_config *config);
void tally_failure_detector_close(tally_failure_detector *detector); /* NULL is fine */

#endif
