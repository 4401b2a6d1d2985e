/* sizes.c — all classes everywhere, but some ranks have more rows than others.
 *
 *     q ~ Dirichlet(alpha, ..., alpha), rank r gets a share q_r of all rows */

#include "parallel/partition/shards.h"

#include <stdlib.h>

typedef struct sizes {
    double alpha;
} sizes;

static const tally_option options[] = {
    TALLY_OPTION(REAL, sizes, alpha, "1", "(0, inf)",
                 "how even: 0.1 hardly, 1 a little, 100 almost"),
    TALLY_END,
};

static tally_status deal(const void *o, const shards_assignment *d)
{
    double *share = calloc(d->ranks, sizeof *share);

    if (!share)
        return TALLY_FAIL(MEMORY, "no memory for shares of %zu ranks", d->ranks);
    shards_sample_dirichlet(d->seed, 0, ((const sizes *)o)->alpha, d->ranks, share);
    for (size_t k = 0; k < d->rows; k++)
        d->owner[k] =
            (int32_t)shards_find(share, d->ranks, ((double)k + 0.5) / (double)d->rows);
    free(share);
    return TALLY_OK;
}

const tally_shards_ops tally_shards_sizes = {
    .about = {.name = "sizes",
              .brief = "some ranks have more rows than others",
              .paper = "",
              .options = options,
              .options_size = sizeof(sizes)},
    .deal = deal,
};
