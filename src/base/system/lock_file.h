/* lock_file.h — a lock between processes on any hosts, with a named owner and a heartbeat. */

#ifndef TALLY_BASE_LOCK_FILE_H
#define TALLY_BASE_LOCK_FILE_H

#include "tally/status.h"

#include <stdint.h>

/* Seconds without a heartbeat after which an owner counts as dead. */
enum { TALLY_LOCK_TIMEOUT = 30 };

typedef struct tally_lock tally_lock;

typedef struct tally_lock_request {
    const char *path;
    int timeout;     /* seconds; 0: an owner that may be alive is refused at once */
    bool waits;      /* for a live owner to release the lock, instead of failing */
    bool is_private; /* only this user can open the file */
    uint64_t epoch;  /* an owner of a lower epoch other than 0 is replaced at once */
} tally_lock_request;

typedef enum tally_owner_state {
    TALLY_OWNER_NONE, /* or it has certainly ended */
    TALLY_OWNER_LOST, /* it can be replaced, but may only be suspended or cut off */
    TALLY_OWNER_UNKNOWN,
    TALLY_OWNER_ALIVE,
    TALLY_OWNER_UNNAMED /* a flock without a record, as on a full disk */
} tally_owner_state;

typedef struct tally_lock_owner {
    tally_owner_state state;
    char name[112]; /* "process 123 on host n1" */
} tally_lock_owner;

/* *previous <- the owner that was replaced or, with TALLY_BUSY, the one that stays.  A wait for the
 * timeout is announced on stderr.  *lock is NULL after a failure. */
tally_status tally_lock_acquire(tally_lock **lock, const tally_lock_request *request,
                                tally_lock_owner *previous);

/* Reads the file.  Returns TALLY_BUSY if this owner has been replaced, and TALLY_FILE if the file
 * or its folder was deleted, moved or exchanged for another. */
tally_status tally_lock_check(tally_lock *lock);

/* Returns only TALLY_BUSY, and reads the file only if the heartbeat is overdue, as after a
 * suspension.  So it may be called before every write.  Accepts NULL. */
tally_status tally_lock_confirm(tally_lock *lock);

/* The epoch of the file's owner; 0 if there is none. */
uint64_t tally_lock_epoch(const char *path);

/* Sets *lock to NULL, which it may be already. */
void tally_lock_release(tally_lock **lock);

#define TALLY_SCOPED_LOCK __attribute__((cleanup(tally_lock_release))) tally_lock

#endif
