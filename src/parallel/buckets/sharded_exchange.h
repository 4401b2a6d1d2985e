/* sharded_exchange.h — an all-reduce whose second half carries the updated weights.
 *
 * It is no member of the family of exchanges, because `finish` gives only this rank's slice
 * of a bucket (shard.h), and the caller must gather after each. */

#ifndef TALLY_PARALLEL_BUCKETS_SHARDED_EXCHANGE_H
#define TALLY_PARALLEL_BUCKETS_SHARDED_EXCHANGE_H

#include "tally/exchange.h"

/* x has its comm, layout and plan.  Collective. */
tally_status sharded_exchange_open(tally_exchange *x, bool wants_two_levels);

/* The slice of bucket k that this rank owns, in the whole vector.  An x that is not open counts as
 * flat. */
tally_span sharded_exchange_slice(const tally_exchange *x, size_t k);

/* The memory that it allocates.  Reads only the plan of x and the size of its comm. */
size_t sharded_exchange_bytes(const tally_exchange *x);

/* Starts sending this rank's slice of bucket k of w, and receiving the other slices.
 * Collective. */
tally_status sharded_exchange_gather(tally_exchange *x, size_t k, tally_real *w);

/* Waits for all that have been started.  Collective. */
tally_status sharded_exchange_wait(tally_exchange *x);

#endif
