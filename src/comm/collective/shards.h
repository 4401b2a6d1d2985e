/* shards.h — reduce-scatter and all-gather of a vector of tally_real, in place.
 *
 * Rank r owns the values tally_sharded_shard(r, size, n).  Both are split-phase, and
 * allocate only in open. */

#ifndef TALLY_COMM_COLLECTIVE_SHARDS_H
#define TALLY_COMM_COLLECTIVE_SHARDS_H

#include "comm/collective/relay.h"

typedef struct shard_transfer {
    tally_task task;
    size_t n;
    tally_real *v;
    tally_real *inbox;       /* borrowed; NULL in an all-gather */
    const tally_task *after; /* the previous user of the inbox; NULL: none */
    const void **terms;      /* owned: of the sum, one per rank */
    size_t *bytes;           /* owned: of each shard, if they go through relays */
    tally_relay relay;
    bool posted, summed;
} shard_transfer;

/* Values of the inbox that a reduce-scatter of n values needs. */
size_t reduce_scatter_inbox(const tally_comm *c, size_t n);

/* Each rank's shard of v <- its sum over the ranks, in rank order.  Nothing is sent or
 * received until `after` is done, which must be started first.  Local. */
tally_status reduce_scatter_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                                 tally_real *inbox, const shard_transfer *after);

/* Every shard of v <- that of its owner; `buckets` of these run at once.  Local. */
tally_status all_gather_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                             size_t buckets);

/* What this rank sends in an all-gather; units: values. */
void all_gather_tell(const shard_transfer *t, tally_teller tell, void *context);

/* v stays untouched until tally_task_wait(&t->task).  Collective. */
tally_status shard_transfer_start(shard_transfer *t, tally_real *v);

/* Closes a transfer, which may also be zeroed. */
void shard_transfer_close(shard_transfer *t);

#endif
