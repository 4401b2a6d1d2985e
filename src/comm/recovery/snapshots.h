/* snapshots.h — saves and replicates the in-memory snapshots of virtual ranks.
 *
 * Everything here is local: no call waits for another rank. */

#ifndef TALLY_COMM_RECOVERY_SNAPSHOTS_H
#define TALLY_COMM_RECOVERY_SNAPSHOTS_H

#include "comm/transport/virtual/hosted.h"

/* Whether c survives the loss of a process.  The other calls require it, except
 * tally_snapshots_restarted. */
bool tally_snapshots_enabled(const tally_comm *c);

/* Whether this is the only live process. */
bool tally_snapshots_single_process(const tally_comm *c);

typedef struct tally_recovery_stats {
    int alive, total;   /* processes */
    uint64_t last_step; /* the last step before the loss */
    double seconds;     /* since the loss was detected */
} tally_recovery_stats;

/* The leader calls this after each step.  For the first step after a loss it fills in
 * *stats and returns true. */
bool tally_snapshots_record_step(const tally_comm *c, uint64_t step,
                                 tally_recovery_stats *stats);

/* The leader is the first rank of a process; it saves the state common to all ranks.
 * Every rank saves its private state, which is replicated to the next process.  Both
 * calls take ownership of bytes.  step must be positive. */
bool tally_snapshots_is_leader(const tally_comm *c);
tally_status tally_snapshots_save_shared(const tally_comm *c, uint64_t step,
                                         void *bytes, size_t size);
tally_status tally_snapshots_save_private(const tally_comm *c, uint64_t step,
                                          void *bytes, size_t size);

/* Whether the ranks were restarted after a loss, and the snapshots to restore then:
 * NULL if no step has a complete set. */
bool tally_snapshots_restarted(const tally_comm *c);
const tally_snapshot *tally_snapshots_shared(const tally_comm *c);
const tally_snapshot *tally_snapshots_private(const tally_comm *c);

/* ---- for the transport, with the process lock held ---- */

/* Mark a replica: in tally_envelope.to, and in tally_letter.owner. */
enum { TALLY_SNAPSHOT_DESTINATION = -1, TALLY_SNAPSHOT_OWNER = -2 };

/* Accepts the envelope of a replica; stores a rendezvous replica once it has
 * arrived. */
tally_status tally_snapshots_receive_replica(tally_host_process *proc,
                                             const tally_envelope *envelope,
                                             int process, const void *data);
void tally_snapshots_store_replica(tally_host_process *proc, tally_letter *letter);

/* Frees the replicas that were still being received. */
void tally_snapshots_drop_pending(tally_host_process *proc);

#endif
