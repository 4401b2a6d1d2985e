/* labels.c — each rank has rows of k classes or so.
 *
 * Rows in the order of their classes are cut into k n pieces of one length, and each of n
 * ranks draws k: McMahan et al., Communication-Efficient Learning of Deep Networks from
 * Decentralized Data, 2016, arXiv:1602.05629, section 3. */

#include "kernels/random/random.h"
#include "parallel/partition/shards.h"

typedef struct labels {
    uint64_t k;
} labels;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, labels, k, "2", "[1, 1e6]",
                 "pieces of one class for each rank"),
    TALLY_END,
};

static tally_status deal(const void *o, const shards_assignment *d)
{
    uint64_t pieces = ((const labels *)o)->k * d->ranks;
    size_t place = 0;

    for (size_t class = 0; class < d->classes; class ++)
        for (size_t k = 0; k < d->rows; k++) {
            if (d->label[k] != (int32_t) class) continue;
            uint64_t piece = place++ * pieces / d->rows;

            d->owner[k] = (int32_t)(tally_random_permute(d->seed, TALLY_FOR_SHARDS, 0,
                                                         pieces, piece) %
                                    d->ranks);
        }
    return TALLY_OK;
}

const tally_shards_ops tally_shards_labels = {
    .about = {.name = "labels",
              .brief = "each rank has rows of a few classes",
              .paper = "McMahan et al. 2016, arXiv:1602.05629",
              .options = options,
              .options_size = sizeof(labels)},
    .deal = deal,
};
