/* interrupt.h — lets a signal end a long evaluation on all ranks. */

#ifndef TALLY_RUN_TRAINING_INTERRUPT_H
#define TALLY_RUN_TRAINING_INTERRUPT_H

#include "tally/run.h"

typedef struct evaluation_poll {
    tally_comm *comm;
    uint64_t chunk; /* samples in one call of the objective */
    uint64_t next;  /* samples after which the ranks poll */
    uint64_t end;   /* samples that every rank has; 0: they never poll */
    double start;
} evaluation_poll;

/* An estimate for the gradient of one sample on this rank.  Local. */
double run_sample_flops(const tally_run *run);

/* Opens a poll for the ranks of c, each of which scores at least min_count samples.  It polls
 * only in an evaluation that the run has marked as interruptible.  Collective. */
tally_status evaluation_poll_open(evaluation_poll *p, const tally_run *run,
                                  tally_comm *c, uint64_t min_count,
                                  uint64_t max_chunk);

/* Whether a signal, or the supervisor of an elastic run, asks this rank to stop.  Local. */
bool evaluation_must_stop(void);

/* Call before each chunk, and after one that has failed.  A rank that got a signal sets *status
 * to TALLY_STOPPED; the caller must agree on it.  Collective every few seconds. */
bool evaluation_poll_continues(evaluation_poll *p, uint64_t done, tally_status *status);

#endif
