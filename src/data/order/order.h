/* order.h — a sample order in which each rank reads only some blocks of the data.
 *
 *     --shards blocks    one shuffle of all samples, whose batches the ranks divide
 *     --shards local     each worker shuffles its part of its host's samples */

#ifndef TALLY_DATA_ORDER_ORDER_H
#define TALLY_DATA_ORDER_ORDER_H

#include "data/order/shuffle.h"
#include "data/shards.h"

typedef struct tally_order {
    tally_shards shards; /* what the sampler points to */
    order_layout layout;
    order_shuffle *shuffle; /* NULL if this rank owns no samples */
    int *host;              /* of each rank; NULL unless hosts have their own files */
    int rank, ranks;
    /* hash: changes with the division of the training set into blocks and hosts. */
    uint64_t hash;
} tally_order;

/* The workers are the last p->size ranks. */
typedef struct order_ranks {
    int rank, ranks;
    const int *host; /* as in tally_order; copied */
} order_ranks;

/* Makes the sampler follow the blocks of s.  The order must not move; close it after a failure
 * too.  Local. */
tally_status tally_order_open(tally_order *o, tally_sampler *p, const tally_source *s,
                              order_ranks ranks, shuffle_options options);
void tally_order_close(tally_order *o);

/* The indices that a rank evaluates if the first `size` ranks take part.  For size 1, all that
 * this rank can read. */
tally_span tally_order_share(const tally_order *o, tally_split split, int rank,
                             int size);

uint64_t tally_order_row(const tally_order *o, tally_split split, uint64_t index);

/* The indices that a worker trains on. */
tally_span tally_order_reach(const tally_order *o, const tally_sampler *p, int worker);

/* With --shards local, after so many batches of a worker. */
typedef struct order_usage {
    uint64_t unused, repeated; /* samples, and uses beyond the first */
} order_usage;

void tally_order_add_usage(const tally_sampler *p, int worker, uint64_t batches,
                           order_usage *sum);

#endif
