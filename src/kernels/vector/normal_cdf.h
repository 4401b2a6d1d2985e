/* normal_cdf.h — the standard normal distribution function P(x) and its density.
 *
 *     P(-x) = t (a1 + a2 t + ... + a5 t^4) e^(-x^2 / 2) / 2,  t = 1 / (1 + 0.3275911 x / sqrt 2)
 *
 * for x >= 0, within 8e-8: Abramowitz and Stegun, Handbook of Mathematical Functions,
 * 1964, equation 7.1.26, in which both need the same exponential.  In double: erfc. */

#ifndef TALLY_KERNELS_VECTOR_NORMAL_CDF_H
#define TALLY_KERNELS_VECTOR_NORMAL_CDF_H

#include "kernels/vector/exp_negative.h"

typedef struct tally_normal_cdf {
    tally_lanes below, density;
} tally_normal_cdf;

static inline tally_normal_cdf tally_lanes_normal_cdf(tally_lanes x)
{
    const tally_real half_root = (tally_real)0.70710678118654752440; /* 1 / sqrt 2 */
    const tally_real peak = (tally_real)0.39894228040143267794; /* the density at 0 */
    tally_lanes exponential = tally_lanes_exp_negative(x * x * (tally_real)-0.5);

#ifdef TALLY_DOUBLE
    return (tally_normal_cdf){tally_lanes_erfc(-x * half_root) / 2, exponential * peak};
#else
    tally_lanes t = 1 / (1 + 0.3275911f * half_root * tally_lanes_abs(x));
    tally_lanes sum = 1.061405429f * t - 1.453152027f;

    sum = ((sum * t + 1.421413741f) * t - 0.284496736f) * t + 0.254829592f;
    sum *= t * exponential / 2;
    return (tally_normal_cdf){tally_lanes_choose(x < 0, sum, 1 - sum),
                              exponential * peak};
#endif
}

#endif
