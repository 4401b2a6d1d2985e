/* rng.c — the random stream of one transform of one sample. */

#include "data/augment/augment.h"
#include "kernels/random/gamma.h"
#include "kernels/vector/elementary.h"

static const uint64_t beta_from = UINT64_C(1) << 32;

double tally_augment_rng_uniform(const tally_augment_rng *l, uint64_t i)
{
    return tally_random_uniform(l->key, TALLY_FOR_SAMPLES, l->row, i);
}

/* x / (x + y), x and y from Gamma(a). */
double tally_augment_rng_beta(const tally_augment_rng *l, double a)
{
    double log_x =
        tally_random_log_gamma(l->key, TALLY_FOR_SAMPLES, l->row, beta_from, a);
    double log_y =
        tally_random_log_gamma(l->key, TALLY_FOR_SAMPLES, l->row, beta_from + 64, a);

    return 1 / (1 + tally_math_exp(log_y - log_x));
}
