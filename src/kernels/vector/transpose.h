/* transpose.h — transposes 8 × 8 floats, or other 32-bit words. */

#ifndef TALLY_KERNELS_VECTOR_TRANSPOSE_H
#define TALLY_KERNELS_VECTOR_TRANSPOSE_H

#include "kernels/vector/fma.h"

/* The strides are those of the rows of `from` and `to`. */
INLINE void tally_transpose_8x8(const float *from, size_t from_stride, float *to,
                                size_t to_stride)
{
#ifdef __AVX2__
    for (size_t half = 0; half < 2; half++, from += 4, to += 4 * to_stride) {
        __m256 v[4];

        for (size_t i = 0; i < 4; i++)
            v[i] = _mm256_loadu2_m128(from + (i + 4) * from_stride,
                                      from + i * from_stride);
        __m256 a = _mm256_unpacklo_ps(v[0], v[1]), b = _mm256_unpacklo_ps(v[2], v[3]);
        __m256 c = _mm256_unpackhi_ps(v[0], v[1]), d = _mm256_unpackhi_ps(v[2], v[3]);

        _mm256_storeu_ps(to, _mm256_shuffle_ps(a, b, 0x44));
        _mm256_storeu_ps(to + to_stride, _mm256_shuffle_ps(a, b, 0xee));
        _mm256_storeu_ps(to + 2 * to_stride, _mm256_shuffle_ps(c, d, 0x44));
        _mm256_storeu_ps(to + 3 * to_stride, _mm256_shuffle_ps(c, d, 0xee));
    }
#else
    for (size_t i = 0; i < 8; i++)
        for (size_t j = 0; j < 8; j++)
            memcpy(to + j * to_stride + i, from + i * from_stride + j, sizeof *to);
#endif
}

#endif
