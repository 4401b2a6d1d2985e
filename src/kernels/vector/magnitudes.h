/* magnitudes.h — the largest, the mean and the norm of a block's magnitudes, as floats.
 *
 * A sum is defined as that of doubles in the order of the indices, which does not vectorize.  Its
 * n terms are not negative, so a sum in any order is within a factor of about 1 +- n 2^-53 of the
 * exact one (Higham, Accuracy and Stability of Numerical Algorithms, 2002, section 4.2).  The sum
 * is taken in lanes first, and again in order only if that interval holds more than one result.
 *
 * In a header, so that files compiled for each instruction set have their own. */

#ifndef TALLY_KERNELS_VECTOR_MAGNITUDES_H
#define TALLY_KERNELS_VECTOR_MAGNITUDES_H

#include "kernels/bits/half.h"
#include "kernels/vector/lanes.h"

#include <float.h>
#include <math.h>

/* Magnitudes have the order of their bits, in which NaN comes last.  Unlike a maximum of
 * floats, that of integers vectorizes. */
static inline float tally_max_magnitude(const tally_real *v, size_t n)
{
    int32_t max = 0;

    for (size_t i = 0; i < n; i++) {
        const int32_t bits = (int32_t)(tally_float_bits((float)v[i]) & INT32_MAX);

        max = bits > max ? bits : max;
    }
    return tally_bits_float((uint32_t)max);
}

/* Whether n > 0 values are the same zero.  Returns at the first that differs. */
static inline bool tally_is_all_zero(const tally_real *v, size_t n)
{
    return *v == 0 && memcmp(v, v + 1, (n - 1) * sizeof *v) == 0;
}

/* The values that a sum includes.  NaN is not negative. */
typedef enum tally_side {
    TALLY_BOTH_SIDES,
    TALLY_NEGATIVE,
    TALLY_NOT_NEGATIVE
} tally_side;

/* Masks the bits, because GCC would branch on a condition. */
static inline double tally_magnitude_term(tally_real v, tally_side side, bool squares)
{
    tally_lane_bits bits;

    memcpy(&bits, &v, sizeof v);
    if (side != TALLY_BOTH_SIDES) bits &= -((v < 0) == (side == TALLY_NEGATIVE));
    memcpy(&v, &bits, sizeof v);
    return squares ? (double)v * (double)v : fabs((double)v);
}

static inline float tally_magnitude_result(double sum, bool squares, size_t divisor)
{
    return (float)(squares ? sqrt(sum / (double)divisor) : sum / (double)divisor);
}

/* sum |v_i| / divisor, or with `squares` sqrt(sum v_i^2 / divisor). */
static inline __attribute__((always_inline)) float tally_mean_magnitude(
    const tally_real *v, size_t n, tally_side side, bool squares, size_t divisor)
{
    enum { WAYS = 16 };

    double lane[WAYS] = {0}, sum = 0;
    size_t i = 0;

    for (; i + WAYS <= n; i += WAYS)
#pragma GCC unroll 1 /* or it is unrolled before it is vectorized */
        for (size_t k = 0; k < WAYS; k++)
            lane[k] += tally_magnitude_term(v[i + k], side, squares);
    for (; i < n; i++)
        sum += tally_magnitude_term(v[i], side, squares);
    for (size_t k = 0; k < WAYS; k++)
        sum += lane[k];
    const double error = 2 * (double)n * DBL_EPSILON * sum;
    const float low = tally_magnitude_result(sum - error, squares, divisor);

    if (low == tally_magnitude_result(sum + error, squares, divisor)) return low;
    for (sum = 0, i = 0; i < n; i++)
        sum += tally_magnitude_term(v[i], side, squares);
    return tally_magnitude_result(sum, squares, divisor);
}

#endif
