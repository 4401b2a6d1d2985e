/* sizes.c — quantity skew: every rank has all classes, but the amounts differ.
 *
 *     q ~ Dirichlet(alpha, ..., alpha); rank r gets a fraction q_r of the samples */

#include "parallel/partition/shards.h"

#include <stdlib.h>

typedef struct sizes {
    double alpha;
} sizes;

static const tally_option options[] = {
    TALLY_OPTION(REAL, sizes, alpha, "1", "(0, inf)",
                 "Dirichlet concentration: 0.1 is very skewed, 100 nearly uniform"),
    TALLY_END,
};

static tally_status assign(const void *o, const shards_assignment *a)
{
    double *share = calloc(a->ranks, sizeof *share);

    if (!share)
        return TALLY_FAIL(MEMORY, "no memory for shares of %zu ranks", a->ranks);
    shards_sample_dirichlet(a->seed, 0, ((const sizes *)o)->alpha, a->ranks, share);
    for (size_t k = 0; k < a->rows; k++)
        a->owner[k] =
            (int32_t)shards_find(share, a->ranks, ((double)k + 0.5) / (double)a->rows);
    free(share);
    return TALLY_OK;
}

const tally_shards_ops tally_shards_sizes = {
    .about = {.name = "sizes",
              .brief = "quantity skew: ranks have different numbers of samples",
              .paper = "",
              .options = options,
              .options_size = sizeof(sizes),
              .brings = "provides owned_samples"},
    .assign = assign,
};
