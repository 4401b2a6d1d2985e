/* subset.h — work on the first hosts of a communicator, while its other ranks sleep.
 *
 * Ranks are ordered by host, so rank 0 is in every subset.  c must have its topology. */

#ifndef TALLY_COMM_SUBSET_H
#define TALLY_COMM_SUBSET_H

#include "tally/comm.h"

/* The ranks of the first hosts.  If all ranks share one, each of them stands for a host.  Local. */
int subset_count_ranks(const tally_comm *c, int hosts);

/* Whether `rank` is among the first `ranks`.  Local. */
bool subset_contains(const tally_comm *c, int ranks, int rank);

/* What a sleeping rank does between its polls. */
typedef struct subset_idle_work {
    tally_status (*call)(void *context); /* NULL: nothing */
    void *context;
} subset_idle_work;

/* tally_receive with so many seconds (below 1) between polls.  A rank that waits in MPI would use
 * its core. */
tally_status subset_receive_asleep(tally_comm *c, int from, int tag, void *p, size_t n,
                                   double interval, subset_idle_work work);

/* The other ranks sleep until rank 0 calls it, and return its status and message.  The working ones must have
 * agreed on that status: the first `ranks`, or if there is a list, those that it does not mark.  Collective. */
tally_status subset_share_status(tally_comm *c, int ranks, const bool *is_idle,
                                 tally_status status, subset_idle_work work);

#endif
