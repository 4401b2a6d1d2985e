/* embedding_bag.h — the initial values of any rows of an embedding bag. */

#ifndef TALLY_MODEL_LAYER_EMBEDDING_BAG_H
#define TALLY_MODEL_LAYER_EMBEDDING_BAG_H

#include "model/layer/init.h"

typedef struct tally_embedding_bag {
    uint64_t out;
    double bound;
} tally_embedding_bag;

static inline void tally_embedding_bag_init(const tally_layer *l, uint64_t seed,
                                            tally_span rows, tally_real *values)
{
    const tally_embedding_bag *o = l->options;

    tally_init_uniform_span(seed, l->first_tensor, o->bound,
                            (tally_span){rows.first * l->out, rows.count * l->out},
                            values);
}

#endif
