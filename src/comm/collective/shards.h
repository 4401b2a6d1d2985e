/* shards.h — reduce-scatter and all-gather of a vector of tally_real, in place.
 *
 * Rank r owns the values tally_sharded_shard(r, size, n), unless a layout says otherwise.  Both
 * are split-phase, and allocate only in open. */

#ifndef TALLY_COMM_COLLECTIVE_SHARDS_H
#define TALLY_COMM_COLLECTIVE_SHARDS_H

#include "base/allocation.h"
#include "comm/collective/relay.h"

typedef struct shard_part {
    tally_span span;
    int owner; /* a member of the group */
} shard_part;

/* Who takes part, and who owns which of n values. */
typedef struct shard_layout {
    tally_group group;
    size_t n;
    /* Borrowed; each is a message.  NULL: one equal shard for each of the group's owners. */
    const shard_part *parts;
    size_t part_count;
} shard_layout;

typedef struct shard_transfer {
    tally_task task;
    shard_layout layout;
    tally_real *v;
    /* The next four may be set before each start. */
    tally_real *inbox;       /* borrowed; of a reduce-scatter */
    const tally_task *after; /* started earlier, and must be done first; NULL: none */
    /* Optional: called at the end, from start, poll or wait.  It may start other collectives. */
    tally_status (*finished)(void *context);
    void *context;
    const void **terms; /* owned: of the sum, one per member */
    size_t *bytes;      /* owned: of each shard, if they go through relays */
    tally_relay relay;
    pairwise equal_shards; /* unless there are parts or relays */
    size_t receives; /* of parts: the first so many requests; the others are sends */
    bool reduces, posted, summed;
} shard_transfer;

/* Values of the inbox that a reduce-scatter of n values needs. */
size_t reduce_scatter_inbox(const tally_comm *c, size_t n);

/* Each rank's shard of v <- its sum over the ranks, in rank order.  Local. */
tally_status reduce_scatter_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                                 tally_real *inbox);

/* Every shard of v <- that of its owner; `buckets` of these run at once.  Local. */
tally_status all_gather_open(shard_transfer *t, tally_comm *c, int tag, size_t n,
                             size_t buckets);

/* The same within a group.  Groups may use the same tag unless they share two ranks. */
size_t reduce_scatter_inbox_among(const shard_layout *layout);
tally_status reduce_scatter_open_among(shard_transfer *t, tally_comm *c, int tag,
                                       const shard_layout *layout, tally_real *inbox);
tally_status all_gather_open_among(shard_transfer *t, tally_comm *c, int tag,
                                   const shard_layout *layout);

/* What this rank sends; units: values. */
void reduce_scatter_tell(const shard_transfer *t, tally_teller tell, void *context);
void all_gather_tell(const shard_transfer *t, tally_teller tell, void *context);

/* v stays untouched until tally_task_wait(&t->task).  Collective. */
tally_status shard_transfer_start(shard_transfer *t, tally_real *v);

enum { SHARD_INBOXES = 4 }; /* reduce-scatters that run at once */

/* The reduce-scatters of several buckets take turns in these, in the order in which they start. */
typedef struct shard_inboxes {
    tally_real *at[SHARD_INBOXES];
    const tally_task *users[SHARD_INBOXES]; /* the last of each */
    size_t count, next;
} shard_inboxes;

/* values: of the largest inbox that a bucket needs.  Local. */
tally_status shard_inboxes_open(shard_inboxes *s, tally_arena *arena, size_t buckets,
                                size_t values);

/* shard_transfer_start with the next inbox. */
tally_status shard_inboxes_start(shard_inboxes *s, shard_transfer *t, tally_real *v);

/* Closes a transfer, which may also be zeroed. */
void shard_transfer_close(shard_transfer *t);

#endif
