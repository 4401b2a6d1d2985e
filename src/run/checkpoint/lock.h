/* lock.h — a run folder is used by one run at a time. */

#ifndef TALLY_RUN_CHECKPOINT_LOCK_H
#define TALLY_RUN_CHECKPOINT_LOCK_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

typedef struct tally_lock {
    int file; /* descriptor of FOLDER/lock; -1: not held */
    int name; /* without flock: a socket that has the folder's name, or -1 */
    bool weak;
} tally_lock;

#define TALLY_LOCK_NONE ((tally_lock){.file = -1, .name = -1})

/* TALLY_BUSY when another run is using the folder.  A weak lock, of a file system that
 * has none, does not know of other machines. */
tally_status tally_lock_take(tally_lock *l, const char *folder);

/* After take, once the folder is known to be the one to use: a weak lock takes it from
 * a run on another machine.  run: a number that no other one has. */
tally_status tally_lock_claim(tally_lock *l, const char *folder, uint64_t run);

/* Whether FOLDER/lock is still the one that is held: TALLY_FILE when the folder was
 * moved, deleted or replaced, TALLY_BUSY when another run has taken it. */
tally_status tally_lock_check(const tally_lock *l, const char *folder);

void tally_lock_release(tally_lock *l);

#endif
