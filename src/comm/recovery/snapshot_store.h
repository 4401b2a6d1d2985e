/* snapshot_store.h — what a process keeps of a run in memory, to go on with when others are gone. */

#ifndef TALLY_COMM_RECOVERY_SNAPSHOT_STORE_H
#define TALLY_COMM_RECOVERY_SNAPSHOT_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TALLY_OF_ALL = -1, TALLY_VAULT_STEPS = 2 };

typedef struct tally_deposit {
    struct tally_deposit *next;
    uint64_t step;
    int rank;    /* whose it is; TALLY_OF_ALL: what all ranks have in common */
    void *bytes; /* owned */
    size_t size;
} tally_deposit;

typedef struct tally_vault {
    tally_deposit *all; /* owned */
} tally_vault;

/* Takes bytes over, in the place of what was kept of that rank and step; older steps than
 * the last two of a rank go.  False when memory ran out: then the bytes are gone too. */
bool tally_vault_put(tally_vault *v, uint64_t step, int rank, void *bytes, size_t size);

/* NULL when there is none. */
const tally_deposit *tally_vault_find(const tally_vault *v, uint64_t step, int rank);

/* steps <- those that are kept of what all have in common, the last first; 0: none. */
void tally_vault_steps(const tally_vault *v, uint64_t steps[TALLY_VAULT_STEPS]);

/* Forgets all but one step; UINT64_MAX: all. */
void tally_vault_keep_only(tally_vault *v, uint64_t step);

#endif
