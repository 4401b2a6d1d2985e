/* shard.h — the part of the flat vector that one rank owns: a slice of every bucket. */

#ifndef TALLY_PARALLEL_BUCKETS_SHARD_H
#define TALLY_PARALLEL_BUCKETS_SHARD_H

#include "tally/exchange.h"

/* Where a tensor of a shard comes from. */
typedef struct bucket_shard_origin {
    size_t tensor; /* its index in the whole layout */
    size_t first;  /* in the whole vector */
} bucket_shard_origin;

typedef struct bucket_shard {
    /* The slices back to back, cut where tensors end.  Each piece is a tensor of one
     * dimension, with the name, kind and weight decay of the one that it is from. */
    tally_layout layout;
    bucket_shard_origin *origins; /* owned: one per tensor of that layout */
    size_t *bucket_first; /* owned: where the slice of each bucket begins in it */
} bucket_shard;

/* This rank's shard of the layout and the buckets of x.  Close it also after a failure. */
tally_status bucket_shard_open(bucket_shard *s, const tally_exchange *x);
void bucket_shard_close(bucket_shard *s);

/* to[0 .. s->layout.length) <- the shard of a whole vector, which `to` may be. */
void bucket_shard_extract(const bucket_shard *s, const tally_real *whole,
                          tally_real *to);

#endif
