/* pool.h — memory that the ranks of one process have once. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_POOL_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_POOL_H

#include "tally/comm.h"
#include "tally/layout.h"

/* The ranks of c that this process hosts; this one alone unless c is a whole hosted job. */
tally_span tally_pool_ranks(const tally_comm *c);

/* *block, from malloc, is what others here have under the same key: the first of them stays,
 * and takes the place of the others, which are freed.  Nobody waits.  Returns TALLY_MEMORY,
 * and then *block is as it was. */
tally_status tally_pool_join(const tally_comm *c, uint64_t key, void **block);

/* Frees a block, one of the pool when the last rank has left it.  c may be NULL in both. */
void tally_pool_leave(const tally_comm *c, void *block);

#endif
