/* shards.h — the partition of the training set over ranks.  parallel/partition/shards.h
 * creates it. */

#ifndef TALLY_DATA_SHARDS_H
#define TALLY_DATA_SHARDS_H

#include "tally/source.h"

/* For a rank that simulates several owners (clients): the current owner and its
 * step. */
typedef struct tally_shards_turn {
    size_t owner;
    uint64_t step;
} tally_shards_turn;

typedef struct tally_shards {
    void *room;      /* owned: the allocation that holds this struct */
    size_t ranks;    /* number of owners: ranks, or simulated clients */
    uint64_t *count; /* owned: samples per owner; NULL: ranks divide each batch */
    uint64_t *mine; /* owned: this rank's samples, as indices into the samples in use */
    /* Owned; NULL unless ranks simulate clients.  `mine` then holds the samples of all
     * owners, each starting at first[owner]. */
    uint64_t *first;
    tally_shards_turn *turn; /* the current owner, set by the trainer */
    /* Owned, on rank 0: samples per rank and class. */
    size_t classes;
    uint64_t *histogram;
    /* Unless NULL, it owns this struct and takes the place of `mine`: data/order/order.h. */
    const struct tally_order *order;
} tally_shards;

/* Whether each worker goes through its own samples. */
static inline bool tally_sampler_is_partitioned(const tally_sampler *p)
{
    return p && p->shards && p->shards->count;
}

/* Unless it is NULL, a rank should read no rows but those of its batches and its share. */
static inline const struct tally_order *tally_sampler_order(const tally_sampler *p)
{
    return p->shards ? p->shards->order : NULL;
}

#endif
