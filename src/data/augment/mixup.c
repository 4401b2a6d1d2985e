/* mixup.c — mixup: interpolates between two samples and between their labels.
 *
 *     x = lambda x[i] + (1 - lambda) x[j],  labels likewise,  lambda ~ Beta(a, a)
 *
 * Zhang, Cisse, Dauphin and Lopez-Paz, mixup: Beyond Empirical Risk Minimization, 2017,
 * arXiv:1710.09412, equation 1 and section 2.  j is any training sample, and each
 * sample has its own lambda; their code mixes a batch with itself, with a single
 * lambda. */

#include "data/augment/augment.h"

#include <stddef.h>

typedef struct mixup {
    double alpha, chance;
} mixup;

static const tally_option options[] = {
    TALLY_OPTION(REAL, mixup, alpha, "0.2", "[0.001, 1000]",
                 "Beta(alpha, alpha) of the mixing weight; 1: uniform; small: "
                 "mild mixing"),
    TALLY_OPTION(REAL, mixup, chance, "1", "[0, 1]",
                 "probability that a sample is mixed"),
    TALLY_END,
};

void tally_mixup_blend(double lambda, const tally_real *other, size_t n, tally_real *x)
{
    const tally_real own = (tally_real)lambda, rest = (tally_real)(1 - lambda);

    for (size_t i = 0; i < n; i++)
        x[i] = own * x[i] + rest * other[i];
}

static double mix(const void *opened, const tally_augment_rng *rng,
                  const size_t shape[3], const tally_real *other, tally_real *x)
{
    const mixup *o = opened;

    if (tally_augment_rng_uniform(rng, 0) >= o->chance) return 1;
    double lambda = tally_augment_rng_beta(rng, o->alpha);

    tally_mixup_blend(lambda, other, shape[0] * shape[1] * shape[2], x);
    return lambda;
}

const tally_augment_ops tally_augment_mixup = {
    .about = {.name = "mixup",
              .brief = "interpolates between two samples and between their labels",
              .paper = "arXiv:1710.09412",
              .options = options,
              .options_size = sizeof(mixup)},
    .mix = mix,
};
