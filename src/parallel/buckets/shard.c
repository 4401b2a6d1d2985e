/* shard.c — the part of the flat vector that one rank owns: a slice of every bucket.
 *
 * With one contiguous range per rank instead, all ranks would send each bucket to a single
 * owner, over its one link. */

#include "parallel/buckets/shard.h"

#include "parallel/buckets/sharded_exchange.h"

#include <stdlib.h>
#include <string.h>

static tally_status add_slice(bucket_shard *s, const tally_layout *whole,
                              tally_span slice)
{
    for (size_t at = slice.first, end = at + slice.count, count; at < end;
         at += count) {
        const tally_tensor *t = tally_layout_tensor(whole, at);
        size_t past = t->span.first + t->span.count, i = s->layout.count;

        count = (past < end ? past : end) - at;
        TALLY_TRY(tally_layout_add(&s->layout, t->name, t->kind, 1, &count));
        s->layout.tensors[i].decays = t->decays;
        s->origins[i] = (bucket_shard_origin){(size_t)(t - whole->tensors), at};
    }
    return TALLY_OK;
}

tally_status bucket_shard_open(bucket_shard *s, const tally_exchange *x)
{
    *s = (bucket_shard){
        .origins = calloc(x->layout->count + x->plan_count, sizeof *s->origins),
        .bucket_first = calloc(x->plan_count, sizeof *s->bucket_first)};
    if (!s->origins || !s->bucket_first)
        return TALLY_FAIL(MEMORY, "no memory for the shards of %zu buckets",
                          x->plan_count);
    for (size_t k = 0; k < x->plan_count; k++) {
        s->bucket_first[k] = s->layout.length;
        TALLY_TRY(add_slice(s, x->layout, sharded_exchange_slice(x, k)));
    }
    return TALLY_OK;
}

void bucket_shard_close(bucket_shard *s)
{
    tally_layout_close(&s->layout);
    free(s->origins);
    free(s->bucket_first);
}

void bucket_shard_extract(const bucket_shard *s, const tally_real *whole,
                          tally_real *to)
{
    for (size_t i = 0; i < s->layout.count; i++) {
        tally_span piece = s->layout.tensors[i].span;

        memmove(to + piece.first, whole + s->origins[i].first,
                piece.count * sizeof *to);
    }
}
