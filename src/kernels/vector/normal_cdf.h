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

/* to[k] <- the values at x[k] for k < n, a constant of at most TALLY_CHAINS. */
INLINE void tally_lanes_normal_cdf(size_t n, const tally_lanes *x, tally_normal_cdf *to)
{
    const tally_real half_root = (tally_real)0.70710678118654752440; /* 1 / sqrt 2 */
    const tally_real peak = (tally_real)0.39894228040143267794; /* the density at 0 */
    tally_lanes exponential[TALLY_CHAINS];

    UNROLLED
    for (size_t k = 0; k < n; k++)
        exponential[k] = x[k] * x[k] * (tally_real)-0.5;
    tally_lanes_exp_negative_each(false, n, exponential);
#ifdef TALLY_DOUBLE
    for (size_t k = 0; k < n; k++)
        to[k] = (tally_normal_cdf){tally_lanes_erfc(-x[k] * half_root) / 2,
                                   exponential[k] * peak};
#else
    static const float series[] = {1.061405429f / 2, -1.453152027f / 2,
                                   1.421413741f / 2, -0.284496736f / 2,
                                   0.254829592f / 2};
    tally_lanes t[TALLY_CHAINS], sum[TALLY_CHAINS];

    UNROLLED
    for (size_t k = 0; k < n; k++)
        t[k] = 1 / (1 + 0.3275911f * half_root *
                            (tally_lanes)((tally_lanes_mask)x[k] & INT32_MAX));
    tally_lanes_polynomial(false, 5, series, n, t, sum);
    UNROLLED
    for (size_t k = 0; k < n; k++) {
        sum[k] *= t[k] * exponential[k];
        to[k] = (tally_normal_cdf){tally_lanes_choose(x[k] < 0, sum[k], 1 - sum[k]),
                                   exponential[k] * peak};
    }
#endif
}

#endif
