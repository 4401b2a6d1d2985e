/* sharded_exchange.h — an all-reduce whose second half carries the updated weights.
 *
 * It is no member of the family of exchanges, because `finish` gives only this rank's slice
 * of a bucket (shard.h), and the caller must gather after each. */

#ifndef TALLY_PARALLEL_BUCKETS_SHARDED_EXCHANGE_H
#define TALLY_PARALLEL_BUCKETS_SHARDED_EXCHANGE_H

#include "tally/exchange.h"

/* The table of this exchange, for tally_exchange_open_with. */
extern const tally_exchange_ops tally_sharded_exchange;

/* The memory that it allocates.  Reads only the plan of x and the size of its comm. */
size_t sharded_exchange_bytes(const tally_exchange *x);

/* Starts sending this rank's slice of bucket k of w, and receiving the other slices.
 * Collective. */
tally_status sharded_exchange_gather(tally_exchange *x, size_t k, tally_real *w);

/* Waits for all that have been started.  Collective. */
tally_status sharded_exchange_wait(tally_exchange *x);

#endif
