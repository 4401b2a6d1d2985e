/* lanes.h — as many values as a vector register holds, for functions of each value.
 *
 *     for (size_t i = 0; i < n; i += TALLY_LANES)
 *         tally_lanes_store(1 / (1 + tally_lanes_exp(-tally_lanes_load(x + i, n - i))),
 *                           y + i, n - i);
 *
 * For files that are compiled for each instruction set (kernels/machine/isa.h): a lane is a value
 * by itself, so their number does not change the bits.  Operators work on lanes as on
 * one value, with numbers as the other side too; a comparison gives a mask for choose.
 * Loops without exp and the like need none of this, the compiler vectorises them.
 *
 * Functions are SLEEF's: Shibata and Petrogalli, SLEEF: A Portable Vectorized Library
 * of C Standard Mathematical Functions, 2020, arXiv:2001.09258.  Those named cinz give
 * the same bits on every processor, without FMA; its finz ones are up to twice as fast,
 * but their scalar form needs a processor with FMA.  u10 and u15: errors below 1.0
 * and 1.5 units in the last place.  x and y may be the same array. */

#ifndef TALLY_NUM_LANES_H
#define TALLY_NUM_LANES_H

#include "tally/layout.h"

#ifdef __SSE2__
#    include <immintrin.h>
#elif defined(__aarch64__)
#    include <arm_neon.h>
#endif
#include <sleef.h>
#include <stdint.h>
#include <string.h>

/* TALLY_SLEEF(exp, u10, x) is Sleef_cinz_expf16_u10avx512fnofma(x), for example. */
#if defined(__AVX512F__)
#    define TALLY_LANES_BYTES 64
#    ifdef TALLY_DOUBLE
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##d8_##error##avx512fnofma(x)
#    else
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##f16_##error##avx512fnofma(x)
#    endif
#elif defined(__AVX2__)
#    define TALLY_LANES_BYTES 32
#    ifdef TALLY_DOUBLE
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##d4_##error##avx(x)
#    else
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##f8_##error##avx(x)
#    endif
#elif defined(__SSE2__)
#    define TALLY_LANES_BYTES 16
#    ifdef TALLY_DOUBLE
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##d2_##error##sse2(x)
#    else
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##f4_##error##sse2(x)
#    endif
#elif defined(__aarch64__)
#    define TALLY_LANES_BYTES 16
#    ifdef TALLY_DOUBLE
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##d2_##error##advsimdnofma(x)
#    else
#        define TALLY_SLEEF(f, error, x) Sleef_cinz_##f##f4_##error##advsimdnofma(x)
#    endif
#else
#    ifdef TALLY_DOUBLE
#        define TALLY_LANES_BYTES 8
#        define TALLY_SLEEF(f, error, x)                                               \
            ((tally_lanes){Sleef_cinz_##f##d1_##error##purec((x)[0])})
#    else
#        define TALLY_LANES_BYTES 4
#        define TALLY_SLEEF(f, error, x)                                               \
            ((tally_lanes){Sleef_cinz_##f##f1_##error##purec((x)[0])})
#    endif
#endif

#ifdef TALLY_DOUBLE
typedef int64_t tally_lane_bits;
#else
typedef int32_t tally_lane_bits;
#endif

enum { TALLY_LANES = TALLY_LANES_BYTES / sizeof(tally_real) };

typedef tally_real tally_lanes __attribute__((vector_size(TALLY_LANES_BYTES)));
typedef tally_lane_bits tally_lanes_mask
    __attribute__((vector_size(TALLY_LANES_BYTES)));

/* In memory.  With memcpy, GCC moves accumulators through the stack. */
typedef tally_lanes tally_unaligned_lanes __attribute__((aligned(1), may_alias));

/* The first `left` < TALLY_LANES values from x on, and zeros. */
static inline tally_lanes tally_lanes_load_some(const tally_real *x, size_t left)
{
#if defined(__AVX512F__) && defined(TALLY_DOUBLE)
    return (tally_lanes)_mm512_maskz_loadu_pd((__mmask8)((1u << left) - 1), x);
#elif defined(__AVX512F__)
    return (tally_lanes)_mm512_maskz_loadu_ps((__mmask16)((1u << left) - 1), x);
#elif defined(__AVX2__) && defined(TALLY_DOUBLE)
    tally_lanes_mask own = {0, 1, 2, 3};

    return (tally_lanes)_mm256_maskload_pd(x, (__m256i)(own < (tally_lane_bits)left));
#elif defined(__AVX2__)
    tally_lanes_mask own = {0, 1, 2, 3, 4, 5, 6, 7};

    return (tally_lanes)_mm256_maskload_ps(x, (__m256i)(own < (tally_lane_bits)left));
#else
    tally_lanes v = {0};

    for (size_t i = 0; i < TALLY_LANES - 1; i++)
        if (i < left) v[i] = x[i];
    return v;
#endif
}

/* The next lanes of the `left` values from x on; zeros past the last. */
static inline tally_lanes tally_lanes_load(const tally_real *x, size_t left)
{
    if (left < TALLY_LANES) return tally_lanes_load_some(x, left);
    return *(const tally_unaligned_lanes *)x;
}

/* The first n < TALLY_LANES lanes, in pieces of powers of two: each is one move, where
 * some processors take many for a masked one. */
static inline void tally_lanes_store_some(tally_lanes v, tally_real *x, size_t n)
{
    tally_real all[TALLY_LANES];
    size_t i = 0;

    memcpy(all, &v, sizeof v);
    for (size_t piece = TALLY_LANES / 2; piece > 0; piece /= 2)
        if (n & piece) {
            memcpy(x + i, all + i, piece * sizeof *x);
            i += piece;
        }
}

/* The lanes that have room in the `left` values from x on. */
static inline void tally_lanes_store(tally_lanes v, tally_real *x, size_t left)
{
    if (left >= TALLY_LANES)
        *(tally_unaligned_lanes *)x = v;
    else
        tally_lanes_store_some(v, x, left);
}

/* a where the comparison held, else b. */
static inline tally_lanes tally_lanes_choose(tally_lanes_mask held, tally_lanes a,
                                             tally_lanes b)
{
    return (tally_lanes)((held & (tally_lanes_mask)a) | (~held & (tally_lanes_mask)b));
}

/* One bit a lane, the lowest for the first: set where the comparison held. */
static inline uint64_t tally_lanes_bits(tally_lanes_mask held)
{
#if defined(__AVX512F__) && defined(TALLY_DOUBLE)
    return _mm512_movepi64_mask((__m512i)held);
#elif defined(__AVX512F__)
    return _mm512_movepi32_mask((__m512i)held);
#elif defined(__AVX2__) && defined(TALLY_DOUBLE)
    return (uint64_t)_mm256_movemask_pd((__m256d)held);
#elif defined(__AVX2__)
    return (uint64_t)_mm256_movemask_ps((__m256)held);
#elif defined(__SSE2__) && defined(TALLY_DOUBLE)
    return (uint64_t)_mm_movemask_pd((__m128d)held);
#elif defined(__SSE2__)
    return (uint64_t)_mm_movemask_ps((__m128)held);
#elif defined(__aarch64__) && defined(TALLY_DOUBLE)
    return vaddvq_u64((uint64x2_t)held & (uint64x2_t){1, 2});
#elif defined(__aarch64__)
    return vaddvq_u32((uint32x4_t)held & (uint32x4_t){1, 2, 4, 8});
#else
    return held[0] & 1;
#endif
}

/* The other way round: the lanes whose bit is set. */
static inline tally_lanes_mask tally_lanes_where(uint64_t bits)
{
#if defined(__AVX512F__) && defined(TALLY_DOUBLE)
    return (tally_lanes_mask)_mm512_movm_epi64((__mmask8)bits);
#elif defined(__AVX512F__)
    return (tally_lanes_mask)_mm512_movm_epi32((__mmask16)bits);
#else
    tally_lanes_mask own;

    for (int k = 0; k < (int)TALLY_LANES; k++)
        own[k] = (tally_lane_bits)1 << k;
    return (own & (tally_lane_bits)bits) == own;
#endif
}

/* b if either is NaN. */
static inline tally_lanes tally_lanes_max(tally_lanes a, tally_lanes b)
{
#if defined(__AVX2__) && !defined(__AVX512F__) && !defined(TALLY_DOUBLE)
    return _mm256_max_ps(a, b);
#else
    return tally_lanes_choose(a > b, a, b);
#endif
}

static inline tally_lanes tally_lanes_abs(tally_lanes x)
{
    return tally_lanes_choose(x < 0, -x, x);
}

static inline tally_lanes tally_lanes_exp(tally_lanes x)
{
    return TALLY_SLEEF(exp, u10, x);
}

static inline tally_lanes tally_lanes_log(tally_lanes x)
{
    return TALLY_SLEEF(log, u10, x);
}

static inline tally_lanes tally_lanes_tanh(tally_lanes x)
{
    return TALLY_SLEEF(tanh, u10, x);
}

/* ln(1 + x) */
static inline tally_lanes tally_lanes_log1p(tally_lanes x)
{
    return TALLY_SLEEF(log1p, u10, x);
}

/* 1 - erf(x) */
static inline tally_lanes tally_lanes_erfc(tally_lanes x)
{
    return TALLY_SLEEF(erfc, u15, x);
}

#endif
