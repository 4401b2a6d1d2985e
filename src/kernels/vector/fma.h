/* fma.h — building blocks for the inner loops of matrix multiplication.
 *
 * Fused multiply-add is used where the CPU has it, so the bits of results depend on the
 * CPU, as with BLAS libraries. */

#ifndef TALLY_KERNELS_VECTOR_FMA_H
#define TALLY_KERNELS_VECTOR_FMA_H

#include "kernels/vector/lanes.h"

#define INLINE static inline __attribute__((always_inline))

/* Put before a loop over registers; without unrolling they would be spilled. */
#ifdef __clang__
#    define UNROLLED
#else
#    define UNROLLED _Pragma("GCC unroll 16")
#endif

INLINE size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

INLINE tally_lanes repeat(tally_real v)
{
    return v - (tally_lanes){0};
}

INLINE tally_lanes load(const tally_real *v)
{
    return tally_lanes_load(v, TALLY_LANES);
}

INLINE void store(tally_lanes l, tally_real *v)
{
    tally_lanes_store(l, v, TALLY_LANES);
}

/* a b + c, with a single rounding if the CPU has FMA. */
INLINE tally_lanes multiply_add(tally_lanes a, tally_lanes b, tally_lanes c)
{
#if defined(__AVX512F__) && defined(TALLY_DOUBLE)
    return (tally_lanes)_mm512_fmadd_pd((__m512d)a, (__m512d)b, (__m512d)c);
#elif defined(__AVX512F__)
    return (tally_lanes)_mm512_fmadd_ps((__m512)a, (__m512)b, (__m512)c);
#elif defined(__FMA__) && defined(TALLY_DOUBLE)
    return (tally_lanes)_mm256_fmadd_pd((__m256d)a, (__m256d)b, (__m256d)c);
#elif defined(__FMA__)
    return (tally_lanes)_mm256_fmadd_ps((__m256)a, (__m256)b, (__m256)c);
#elif defined(__aarch64__) && defined(TALLY_DOUBLE)
    return vfmaq_f64(c, a, b);
#elif defined(__aarch64__)
    return vfmaq_f32(c, a, b);
#else
    return a * b + c;
#endif
}

#endif
