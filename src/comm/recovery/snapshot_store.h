/* snapshot_store.h — what a process keeps of a run in memory, to go on with when others are gone. */

#ifndef TALLY_COMM_RECOVERY_SNAPSHOT_STORE_H
#define TALLY_COMM_RECOVERY_SNAPSHOT_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TALLY_SNAPSHOT_SHARED = -1, TALLY_SNAPSHOT_STEPS = 2 };

typedef struct tally_snapshot {
    struct tally_snapshot *next;
    uint64_t step;
    int rank;    /* whose it is; TALLY_SNAPSHOT_SHARED: what all ranks have in common */
    void *bytes; /* owned */
    size_t size;
} tally_snapshot;

typedef struct tally_snapshot_store {
    tally_snapshot *all; /* owned */
} tally_snapshot_store;

/* Takes bytes over, in the place of what was kept of that rank and step; older steps than
 * the last two of a rank go.  False when memory ran out: then the bytes are gone too. */
bool tally_snapshot_store_put(tally_snapshot_store *v, uint64_t step, int rank,
                              void *bytes, size_t size);

/* NULL when there is none. */
const tally_snapshot *tally_snapshot_store_find(const tally_snapshot_store *v,
                                                uint64_t step, int rank);

/* steps <- those that are kept of what all have in common, the last first; 0: none. */
void tally_snapshot_store_steps(const tally_snapshot_store *v,
                                uint64_t steps[TALLY_SNAPSHOT_STEPS]);

/* Forgets all but one step; UINT64_MAX: all. */
void tally_snapshot_store_keep_only(tally_snapshot_store *v, uint64_t step);

#endif
