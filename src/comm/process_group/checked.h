/* checked.h — what the process groups share with the blocking collectives of programs. */

#ifndef TALLY_COMM_PROCESS_GROUP_CHECKED_H
#define TALLY_COMM_PROCESS_GROUP_CHECKED_H

#include "tally/collective.h"

/* *shm <- the window in which c reduces, or NULL if it cannot have one.  c owns it.  Collective. */
tally_status tally_all_reduce_window(tally_comm *c, struct tally_shm **shm);

#endif
