/* dirichlet.c — non-IID data with label skew: class proportions are Dirichlet.
 *
 *     for each class: q ~ Dirichlet(alpha, ..., alpha); rank r gets a fraction q_r
 *
 * alpha 100 is nearly uniform and 1 is skewed; at 0.1 most ranks see two or three
 * classes. Hsu, Qi, Brown, Measuring the Effects of Non-Identical Data Distribution for
 * Federated Visual Classification, 2019, arXiv:1909.06335.  The paper draws the shares of the
 * classes within each rank instead. */

#include "parallel/partition/shards.h"

#include <stdlib.h>

typedef struct dirichlet {
    double alpha;
} dirichlet;

static const tally_option options[] = {
    TALLY_OPTION(REAL, dirichlet, alpha, "0.1", "(0, inf)",
                 "Dirichlet concentration: 0.1 is very skewed, 100 nearly uniform"),
    TALLY_END,
};

static tally_status assign(const void *o, const shards_assignment *a)
{
    double *share = calloc(a->ranks, sizeof *share);

    if (!share)
        return TALLY_FAIL(MEMORY, "no memory for shares of %zu ranks", a->ranks);
    for (size_t class = 0; class < a->classes; class ++) {
        size_t count = 0, next = 0;

        shards_sample_dirichlet(a->seed, class, ((const dirichlet *)o)->alpha, a->ranks,
                                share);
        for (size_t k = 0; k < a->rows; k++)
            count += a->label[k] == (int32_t) class;
        for (size_t k = 0; k < a->rows; k++)
            if (a->label[k] == (int32_t) class)
                a->owner[k] = (int32_t)shards_find(
                    share, a->ranks, ((double)next++ + 0.5) / (double)count);
    }
    free(share);
    return TALLY_OK;
}

const tally_shards_ops tally_shards_dirichlet = {
    .about =
        {.name = "dirichlet",
                .brief =
             "non-IID: each class is spread over the ranks by a Dirichlet sample", //
         .paper = "Hsu, Qi, Brown 2019, arXiv:1909.06335",
                .options = options,
                .options_size = sizeof(dirichlet),
                .brings = "provides owned_samples label_skew\n"
                   "rejects sequences: examples of tokens have no class"},
    .assign = assign,
};
