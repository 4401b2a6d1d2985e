/* complete.h — what complete.c and send.c share.  Hosts exchange blocks only if all have the same
 * input, so the units of the index are those of the input. */

#ifndef TALLY_DATA_BLOCKS_COMPLETE_H
#define TALLY_DATA_BLOCKS_COMPLETE_H

#include "data/blocks/group.h"
#include "data/blocks/internal.h"

typedef struct block_exchange {
    tally_block_store *store;
    const tally_data_group *group;
    tally_arena arena;
    int place, host_ranks;
    bool agreed;             /* all ranks take part */
    bool *needed;            /* by this host, for each block */
    int *sender;             /* of each unit */
    bool *is_requested;      /* for each unit */
    bool *is_replaced;       /* for each unit: this rank keeps only an excerpt of it */
    tally_gathered requests; /* of each rank: block numbers, rising */
    size_t *units;           /* workspace for a list of units */
    uint64_t bytes;          /* that the hosts have requested of each other */
} block_exchange;

static inline const size_t *exchange_requests_of(const block_exchange *x, int rank,
                                                 size_t *count)
{
    *count = x->requests.of[rank].n / sizeof(size_t);
    return (const void *)x->requests.of[rank].at;
}

/* Sends and stores the requested blocks, and replaces units.  A block that cannot be read or stored
 * is left out.  Collective. */
tally_status exchange_send_blocks(block_exchange *x);

#endif
