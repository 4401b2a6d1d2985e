/* replication.h — copies the private state of every virtual rank to another process. */

#ifndef TALLY_COMM_RECOVERY_REPLICATION_H
#define TALLY_COMM_RECOVERY_REPLICATION_H

#include "tally/comm.h"

typedef struct snapshot_array {
    const void *data;
    size_t bytes;
} snapshot_array;

/* State in the memory of a run.  Its snapshot is the arrays back to back. */
typedef struct snapshot_source {
    const snapshot_array *arrays; /* borrowed */
    size_t count;
} snapshot_source;

size_t snapshot_source_bytes(snapshot_source source);

/* Sends `own` to a live process, if possible on another host (second_copy.h).  The first rank
 * of a process also receives, and stores each complete replica under `step`.  Collective. */
tally_status replication_run(tally_comm *c, uint64_t step, snapshot_source own);

#endif
