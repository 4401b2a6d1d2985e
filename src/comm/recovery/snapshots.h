/* snapshots.h — what ranks keep with a neighbour, to go on from when their process is lost. */

#ifndef TALLY_COMM_RECOVERY_SNAPSHOTS_H
#define TALLY_COMM_RECOVERY_SNAPSHOTS_H

#include "comm/transport/virtual/hosted.h"

/* Whether a lost process does not end the others.  Local, as all below. */
bool tally_snapshots_enabled(const tally_comm *c);

/* Nobody else is left. */
bool tally_snapshots_single_process(const tally_comm *c);

typedef struct tally_recovery_stats {
    int left, of;     /* processes */
    uint64_t reached; /* the last step before the loss */
    double seconds;   /* since it was noticed */
} tally_recovery_stats;

/* A step is done, says the rank that leads: true after the first one behind a loss. */
bool tally_snapshots_record_step(const tally_comm *c, uint64_t step,
                                 tally_recovery_stats *toll);

/* Keeps bytes, which it takes over, for the time after this step (from 1): of all ranks in
 * common, which one rank of each process does; or this rank's own, of which another process
 * gets a copy. */
bool tally_snapshots_is_leader(const tally_comm *c);
tally_status tally_snapshots_save_shared(const tally_comm *c, uint64_t step,
                                         void *bytes, size_t size);
tally_status tally_snapshots_save_private(const tally_comm *c, uint64_t step,
                                          void *bytes, size_t size);

/* Whether ranks began anew after a loss; and what was kept of the step from which all go
 * on: NULL when there was none yet. */
bool tally_snapshots_restarted(const tally_comm *c);
const tally_snapshot *tally_snapshots_shared(const tally_comm *c);
const tally_snapshot *tally_snapshots_private(const tally_comm *c);

/* ---- for those who run the ranks, under the lock ---- */

enum {
    TALLY_SNAPSHOT_DESTINATION = -1,
    TALLY_SNAPSHOT_OWNER = -2
}; /* an address; a letter's owner */

/* A copy from another process; and when its long bytes are here. */
tally_status tally_snapshots_receive_replica(tally_host_process *h,
                                             const tally_envelope *to, int process,
                                             const void *data);
void tally_snapshots_store_replica(tally_host_process *h, tally_letter *letter);

/* Frees what was still on its way. */
void tally_snapshots_drop_pending(tally_host_process *h);

#endif
