/* sign_bits.h — the signs of 32 values in registers, as bits. */

#ifndef TALLY_KERNELS_VECTOR_SIGN_BITS_H
#define TALLY_KERNELS_VECTOR_SIGN_BITS_H

#include "kernels/vector/fma.h"

enum { TALLY_SIGN_VALUES = 32, TALLY_SIGN_VECTORS = TALLY_SIGN_VALUES / TALLY_LANES };

static_assert(TALLY_SIGN_VALUES % TALLY_LANES == 0, "the values are whole registers");

/* One bit per lane, the lowest for the first: set where the comparison held. */
INLINE uint64_t tally_sign_bits(const tally_lanes_mask held[TALLY_SIGN_VECTORS])
{
#if defined(__AVX2__) && !defined(__AVX512F__) && !defined(TALLY_DOUBLE)
    const __m256i bytes =
        _mm256_packs_epi16(_mm256_packs_epi32((__m256i)held[0], (__m256i)held[1]),
                           _mm256_packs_epi32((__m256i)held[2], (__m256i)held[3]));

    return (uint32_t)_mm256_movemask_epi8(
        _mm256_permutevar8x32_epi32(bytes, _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7)));
#else
    uint64_t bits = 0;

    for (size_t v = 0; v < TALLY_SIGN_VECTORS; v++)
        bits |= tally_lanes_bits(held[v]) << v * TALLY_LANES;
    return bits;
#endif
}

#endif
