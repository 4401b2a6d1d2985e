/* copies.h — copies a checkpoint during training, so that all its files are on two disks.
 *
 * If the ranks that hold the weights have several disks, each sends another one the files that
 * it alone has.  A parameter server on one disk sends whole checkpoints to a worker.  All
 * functions are local, and do nothing on a rank that keeps no disk. */

#ifndef TALLY_RUN_ELASTIC_COPIES_H
#define TALLY_RUN_ELASTIC_COPIES_H

#include "run/elastic/disks.h"
#include "run/elastic/transfer/transfer.h"

typedef struct copies {
    const disks *disks;
    bool to_worker;
    file_transfer transfer;
    file_sender *sender; /* NULL: this rank sends nothing */
    double byte_seconds, poll_time;
    uint64_t step, best_step, metrics_bytes; /* of the last copy that was started */
    time_t probes_time;
} copies;

/* holders: the number of ranks that hold weights.  Close it after a failure too. */
tally_status copies_open(copies *c, const disks *d, int holders);
void copies_close(copies *c);

/* *bytes <- what this disk has to send of the checkpoint of this step. */
tally_status copies_size(const copies *c, uint64_t step, uint64_t *bytes);

/* Whether some of this disk's files are still under way.  No copy may start then. */
bool copies_are_pending(const copies *c);

tally_status copies_start(copies *c, uint64_t step, uint64_t best_step);

/* Advances the copying between steps.  With may_wait, it takes a small part of the time since
 * the last call. */
tally_status copies_poll(copies *c, bool may_wait);

/* Completes the copy, which all disks must have started. */
tally_status copies_wait(copies *c);

/* The step of the last checkpoint that this worker has received; 0: none. */
uint64_t copies_received(const copies *c);

/* Completes the copying after the last step, on all ranks. */
tally_status copies_finish(copies *c);

#endif
