/* half.h — conversions between float and the 16-bit formats binary16 and bfloat16.
 *
 * Narrowing rounds to nearest, ties to even; infinities and NaN are kept. */

#ifndef TALLY_KERNELS_BITS_HALF_H
#define TALLY_KERNELS_BITS_HALF_H

#include <math.h>
#include <stdint.h>
#include <string.h>

static inline uint32_t tally_float_bits(float x)
{
    uint32_t u;

    memcpy(&u, &x, sizeof u);
    return u;
}

static inline float tally_bits_float(uint32_t u)
{
    float x;

    memcpy(&x, &u, sizeof x);
    return x;
}

/* a or b, and both are computed: a loop over values has no branch. */
static inline uint32_t tally_select_bits(bool which, uint32_t a, uint32_t b)
{
    uint32_t mask = -(uint32_t)which;

    return (a & mask) | (b & ~mask);
}

/* plain: the exponent moves from bias 127 to bias 15; 13 bits of the fraction go.  A
 * sum with half of what they can hold, less one, plus the last bit kept, rounds to even
 * and carries into the exponent as it should.
 *
 * small: below 2^-14 the steps are 2^-24, those of floats from 1/2 on: a sum with 1/2
 * rounds to even. */
static inline uint16_t tally_fp16_from_float(float x)
{
    uint32_t u = tally_float_bits(x) & 0x7fffffff,
             sign = tally_float_bits(x) >> 16 & 0x8000;
    uint32_t plain = (u + 0xfff + (u >> 13 & 1) - 0x38000000) >> 13;
    uint32_t small = tally_float_bits(tally_bits_float(u) + 0.5f) - 0x3f000000;
    uint32_t h = tally_select_bits(u < 0x38800000, small, plain);

    h = tally_select_bits(u >= 0x477ff000, 0x7c00, h); /* 65520 rounds to infinity */
    h = tally_select_bits(u > 0x7f800000, 0x7e00, h);
    return (uint16_t)(sign | h);
}

/* plain: the exponent moves from bias 15 to bias 127, and as far again for infinity and NaN.
 * The comparisons have 32 bits: for those of 16, GCC multiplies instead of masking. */
static inline float tally_fp16_to_float(uint16_t half)
{
    uint32_t h = half, magnitude = h & 0x7fff, sign = (h & 0x8000) << 16;
    uint32_t plain = (magnitude << 13) + 0x38000000;
    uint32_t small = tally_float_bits((float)(int32_t)magnitude * 0x1p-24f);
    uint32_t u = tally_select_bits(plain < 0x38800000, small, plain);

    u += tally_select_bits(plain >= 0x47800000, 0x38000000, 0);
    return tally_bits_float(sign | u);
}

static inline uint16_t tally_bf16_from_float(float x)
{
    uint32_t u = tally_float_bits(x);

    if (isnan(x)) return (uint16_t)(u >> 16 | 0x40);
    return (uint16_t)((u + 0x7fff + (u >> 16 & 1)) >> 16);
}

static inline float tally_bf16_to_float(uint16_t half)
{
    return tally_bits_float((uint32_t)half << 16);
}

#endif
