/* adapter.h — adapters: small tensors that are trained in place of a model's weights. */

#ifndef TALLY_MODEL_TUNING_ADAPTER_H
#define TALLY_MODEL_TUNING_ADAPTER_H

#include "base/family.h"
#include "model/pretrained/pretrained.h"

/* W becomes W + scale B A in each target.  The strings belong to the adapter's options. */
typedef struct tally_low_rank {
    size_t rank; /* 0: no adapter */
    double alpha, scale, dropout;
    bool stabilized;     /* scale is alpha / sqrt(rank), not alpha / rank */
    const char *targets; /* patterns (patterns.h); "all": every matrix of the blocks */
    const char *init;    /* a PEFT folder with the initial A and B; NULL: none */
    const char *saved;   /* patterns of modules that are trained in full; NULL: none */
    bool unties;         /* a tied output layer becomes a copy of the embedding */
} tally_low_rank;

/* Whether a tensor can be a target: the weights of a linear layer or a convolution in a block. */
static inline bool tally_can_adapt(const tally_pretrained_tensor *t)
{
    return t->dimensions >= 2 && t->place == TALLY_IN_BLOCK;
}

typedef struct tally_adapter_ops {
    tally_about about;
    /* Fills the options that have no value yet, and *to.  Once they are filled, it reads
     * no file. */
    tally_status (*configure)(void *options, const tally_pretrained *base,
                              tally_low_rank *to);
} tally_adapter_ops;

#define ADAPTER(name) extern const tally_adapter_ops tally_adapter_##name;
#include "model/tuning/list.def"
#undef ADAPTER

extern const tally_family tally_adapter_family;

#endif
