/* labels.c — pathological non-IID data: each rank has samples of about k classes.
 *
 * The samples are sorted by class and cut into k n equal pieces; each of the n ranks
 * gets k random pieces.  McMahan et al., Communication-Efficient Learning of Deep
 * Networks from Decentralized Data, 2016, arXiv:1602.05629, section 3. */

#include "kernels/random/random.h"
#include "parallel/partition/shards.h"

typedef struct labels {
    uint64_t k;
} labels;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, labels, k, "2", "[1, 1e6]",
                 "number of single-class pieces per rank"),
    TALLY_END,
};

static tally_status assign(const void *o, const shards_assignment *a)
{
    uint64_t pieces = ((const labels *)o)->k * a->ranks;
    size_t position = 0;

    for (size_t class = 0; class < a->classes; class ++)
        for (size_t k = 0; k < a->rows; k++) {
            if (a->label[k] != (int32_t) class) continue;
            uint64_t piece = position++ * pieces / a->rows;

            a->owner[k] = (int32_t)(tally_random_permute(a->seed, TALLY_FOR_SHARDS, 0,
                                                         pieces, piece) %
                                    a->ranks);
        }
    return TALLY_OK;
}

const tally_shards_ops tally_shards_labels = {
    .about = {.name = "labels",
              .brief = "non-IID: each rank has samples of a few classes",
              .paper = "McMahan et al. 2016, arXiv:1602.05629",
              .options = options,
              .options_size = sizeof(labels),
              .brings = "provides owned_samples label_skew\n"
                        "rejects sequences: examples of tokens have no class"},
    .assign = assign,
};
