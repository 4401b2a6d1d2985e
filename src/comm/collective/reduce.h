/* reduce.h — the general all-reduce for a run's setup, checkpoints and reports. */

#ifndef TALLY_COMM_COLLECTIVE_REDUCE_H
#define TALLY_COMM_COLLECTIVE_REDUCE_H

#include "tally/collective.h"

/* The result of tally_all_reduce, without its comparison, and with no memory kept for later calls. */
tally_status tally_all_reduce_once(tally_comm *c, void *v, size_t n, tally_kind kind,
                                   tally_operator how);

/* *shm <- the window in which c reduces, or NULL if it cannot have one.  c owns it.  Collective. */
tally_status tally_all_reduce_window(tally_comm *c, struct tally_shm **shm);

#endif
