/* snapshots.h — what ranks keep with a neighbour, to go on from when their process is lost. */

#ifndef TALLY_COMM_RECOVERY_SNAPSHOTS_H
#define TALLY_COMM_RECOVERY_SNAPSHOTS_H

#include "comm/transport/virtual/hosted.h"

/* Whether a lost process does not end the others.  Local, as all below. */
bool tally_guarded(const tally_comm *c);

/* Nobody else is left. */
bool tally_guarded_alone(const tally_comm *c);

typedef struct tally_toll {
    int left, of;     /* processes */
    uint64_t reached; /* the last step before the loss */
    double seconds;   /* since it was noticed */
} tally_toll;

/* A step is done, says the rank that leads: true after the first one behind a loss. */
bool tally_guarded_step(const tally_comm *c, uint64_t step, tally_toll *toll);

/* Keeps bytes, which it takes over, for the time after this step (from 1): of all ranks in
 * common, which one rank of each process does; or this rank's own, of which another process
 * gets a copy. */
bool tally_guarded_leads(const tally_comm *c);
tally_status tally_guarded_keep_common(const tally_comm *c, uint64_t step, void *bytes,
                                       size_t size);
tally_status tally_guarded_keep_own(const tally_comm *c, uint64_t step, void *bytes,
                                    size_t size);

/* Whether ranks began anew after a loss; and what was kept of the step from which all go
 * on: NULL when there was none yet. */
bool tally_guarded_again(const tally_comm *c);
const tally_deposit *tally_guarded_common(const tally_comm *c);
const tally_deposit *tally_guarded_own(const tally_comm *c);

/* ---- for those who run the ranks, under the lock ---- */

enum { TALLY_TO_VAULT = -1, TALLY_FOR_VAULT = -2 }; /* an address; a letter's owner */

/* A copy from another process; and when its long bytes are here. */
tally_status tally_guarded_accept(tally_house *h, const tally_address *to, int process,
                                  const void *data);
void tally_guarded_store(tally_house *h, tally_letter *letter);

/* Frees what was still on its way. */
void tally_guarded_drop(tally_house *h);

#endif
