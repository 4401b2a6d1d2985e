/* dirichlet.c — each class lies with few ranks, by a draw of its own.
 *
 *     for each class: q ~ Dirichlet(alpha, ..., alpha), rank r gets a share q_r of it
 *
 * alpha 100 deals evenly, 1 unevenly; at 0.1 most ranks know two or three classes.
 * Hsu, Qi, Brown, Measuring the Effects of Non-Identical Data Distribution for Federated
 * Visual Classification, 2019, arXiv:1909.06335. */

#include "parallel/partition/shards.h"

#include <stdlib.h>

typedef struct dirichlet {
    double alpha;
} dirichlet;

static const tally_option options[] = {
    TALLY_OPTION(REAL, dirichlet, alpha, "0.1", "(0, inf)",
                 "how even: 0.1 hardly, 1 a little, 100 almost"),
    TALLY_END,
};

static tally_status deal(const void *o, const shards_assignment *d)
{
    double *share = calloc(d->ranks, sizeof *share);

    if (!share)
        return TALLY_FAIL(MEMORY, "no memory for shares of %zu ranks", d->ranks);
    for (size_t class = 0; class < d->classes; class ++) {
        size_t count = 0, next = 0;

        shards_sample_dirichlet(d->seed, class, ((const dirichlet *)o)->alpha, d->ranks,
                                share);
        for (size_t k = 0; k < d->rows; k++)
            count += d->label[k] == (int32_t) class;
        for (size_t k = 0; k < d->rows; k++)
            if (d->label[k] == (int32_t) class)
                d->owner[k] = (int32_t)shards_find(
                    share, d->ranks, ((double)next++ + 0.5) / (double)count);
    }
    free(share);
    return TALLY_OK;
}

const tally_shards_ops tally_shards_dirichlet = {
    .about = {.name = "dirichlet",
              .brief = "each class lies with few ranks",
              .paper = "Hsu, Qi, Brown 2019, arXiv:1909.06335",
              .options = options,
              .options_size = sizeof(dirichlet)},
    .deal = deal,
};
