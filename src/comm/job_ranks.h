/* job_ranks.h — the launcher's numbers for the ranks of a part of its job, which messages name.  Local. */

#ifndef TALLY_COMM_JOB_RANKS_H
#define TALLY_COMM_JOB_RANKS_H

#include "tally/comm.h"

#include "comm/nodes.h"

/* One number for each rank, borrowed; NULL: the same numbers. */
static inline const int *tally_job_ranks(const tally_comm *c)
{
    return c->topology ? c->topology->job_rank : NULL;
}

/* The rank itself, unless the communicator was given other numbers.  Any thread. */
static inline int tally_job_rank(const tally_comm *c, int rank)
{
    return tally_job_ranks(c) ? tally_job_ranks(c)[rank] : rank;
}

/* Rank i of `part` is rank members[i] of `from`; members == NULL: rank i.  Returns TALLY_MEMORY. */
tally_status tally_job_ranks_inherit(tally_comm *part, const tally_comm *from,
                                     const int *members);

#endif
