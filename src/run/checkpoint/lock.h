/* lock.h — an exclusive lock on a run folder. */

#ifndef TALLY_RUN_CHECKPOINT_LOCK_H
#define TALLY_RUN_CHECKPOINT_LOCK_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

typedef struct tally_lock {
    int file;   /* descriptor of FOLDER/lock; -1: not held */
    int socket; /* fallback: an abstract socket named after the folder, or -1 */
    bool fallback;
    bool replaced;  /* the file of an older launch, which still held it */
    uint64_t token; /* in FOLDER/lock while this run owns the folder */
    dev_t device;   /* of that file */
    ino_t inode;
} tally_lock;

#define TALLY_LOCK_NONE ((tally_lock){.file = -1, .socket = -1})

/* Returns TALLY_BUSY if another run is using the folder.  On a file system without
 * flock it takes a fallback lock, which excludes only runs on this machine. */
tally_status tally_lock_take(tally_lock *l, const char *folder);

/* Call after take, once the folder is certain to be used.  Takes the folder over from any
 * run on another machine that flock has not excluded.  run: an id, or 0. */
tally_status tally_lock_claim(tally_lock *l, const char *folder, uint64_t run);

/* Checks that the claim still holds.  Returns TALLY_FILE if the
 * folder was moved, deleted or replaced, and TALLY_BUSY if another run has taken it
 * over. */
tally_status tally_lock_check(const tally_lock *l, const char *folder);

/* Returns TALLY_BUSY if this rank belongs to a launch of `tally launch --elastic`, and a
 * later one has claimed the folder.  For any rank. */
tally_status tally_lock_check_launch(const char *folder);

void tally_lock_release(tally_lock *l);

#endif
