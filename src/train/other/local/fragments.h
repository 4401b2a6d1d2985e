/* fragments.h — the outer step of rounds.h, for one fragment of the weights at a time. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_FRAGMENTS_H
#define TALLY_TRAIN_OTHER_LOCAL_FRAGMENTS_H

#include "train/other/local/rounds.h"

/* Fragment `index` of `count` has every count-th bucket of the exchange.  It has none if the
 * model has fewer than 64 weights per fragment. */
typedef struct mix_fragment {
    mix_rounds *rounds;
    size_t index, count;
} mix_fragment;

/* Replaces the plan of the exchange, which is not open yet, by one that has buckets of equal size, and as
 * many for each of `count` fragments. */
tally_status mix_fragments_plan(mix_rounds *r, size_t count);

/* The fragment's buckets, last first, or a single fragment as one span:
 * for (size_t k = 0; mix_fragment_next(f, &k, &s);) */
bool mix_fragment_next(mix_fragment f, size_t *visited, tally_span *s);

/* Sends share times the fragment of rounds->v, in round number `round` from 1.  That part of v
 * must not change before mix_fragment_receive.  Collective, as is the next. */
tally_status mix_fragment_send(mix_fragment f, uint64_t round, double share);

/* The fragment of v <- what the ranks agree on. */
tally_status mix_fragment_receive(mix_fragment f);

/* Applies the received fragment of v to x. */
tally_status mix_fragment_apply(mix_fragment f, uint64_t round);

#endif
