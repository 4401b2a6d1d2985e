/* avx512.h — included first, it makes a file compile its AVX-512 code for a CPU with AVX2.
 *
 * The compiler splits vectors of 64 bytes by itself.  This header adds the intrinsics and
 * the SLEEF functions that Tally calls, in single precision.  One that is missing here
 * fails to compile, with "target specific option mismatch" or as undeclared. */

#ifndef TEST_KERNELS_EMULATED_AVX512_H
#define TEST_KERNELS_EMULATED_AVX512_H

/* These must not see the macros below. */
#include <immintrin.h>
#include <sleef.h>
#include <stdint.h>

#define TALLY_EMULATED_AVX512
#define __AVX512F__    1
#define __AVX512VNNI__ 1

typedef int32_t emulated_i32 __attribute__((vector_size(64)));
typedef uint64_t emulated_u64 __attribute__((vector_size(64)));

/* Calls compile faster than inlined loops. */
#define EMULATED static __attribute__((noinline, unused))

typedef union emulated_halves {
    __m512 whole;
    __m256 half[2];
} emulated_halves;

static inline __m512 emulated_fmadd(__m512 a, __m512 b, __m512 c)
{
    emulated_halves x = {a}, y = {b}, z = {c};

    z.half[0] = _mm256_fmadd_ps(x.half[0], y.half[0], z.half[0]);
    z.half[1] = _mm256_fmadd_ps(x.half[1], y.half[1], z.half[1]);
    return z.whole;
}

static inline __m512 emulated_dpwssd(__m512 sum, __m512 a, __m512 b)
{
    emulated_halves x = {a}, y = {b}, z = {sum};

    for (int h = 0; h < 2; h++)
        z.half[h] = (__m256)_mm256_add_epi32(
            (__m256i)z.half[h],
            _mm256_madd_epi16((__m256i)x.half[h], (__m256i)y.half[h]));
    return z.whole;
}

/* Like the instructions, the load and the store touch no memory outside the mask. */
EMULATED __m512 emulated_load(unsigned mask, const float *at)
{
    __m512 v = {0};

    for (int i = 0; i < 16; i++)
        if (mask >> i & 1) v[i] = at[i];
    return v;
}

EMULATED void emulated_store(float *at, unsigned mask, __m512 v)
{
    for (int i = 0; i < 16; i++)
        if (mask >> i & 1) at[i] = v[i];
}

EMULATED uint16_t emulated_signs(emulated_i32 v)
{
    unsigned mask = 0;

    for (int i = 0; i < 16; i++)
        mask |= (unsigned)(v[i] < 0) << i;
    return (uint16_t)mask;
}

EMULATED emulated_i32 emulated_expand(unsigned mask)
{
    emulated_i32 v = {0};

    for (int i = 0; i < 16; i++)
        v[i] = mask >> i & 1 ? -1 : 0;
    return v;
}

/* Interleaves the low or high halves of each 128 bits, in elements of `size` floats. */
EMULATED __m512 emulated_unpack(__m512 a, __m512 b, int size, int high)
{
    __m512 v = {0};

    for (int i = 0; i < 16; i++) {
        const int element = i % 4 / size;
        const int from = i / 4 * 4 + 2 * high + element / 2 * size + i % size;

        v[i] = element % 2 ? b[from] : a[from];
    }
    return v;
}

/* Two quarters of a and two of b, each selected by two bits. */
EMULATED __m512 emulated_shuffle(__m512 a, __m512 b, int selection)
{
    __m512 v = {0};

    for (int i = 0; i < 16; i++) {
        const int from = (selection >> i / 4 * 2 & 3) * 4 + i % 4;

        v[i] = i < 8 ? a[from] : b[from];
    }
    return v;
}

#undef _mm512_shuffle_f32x4

/* clang-format off */
#define _mm512_add_ps(a, b)          ((a) + (b))
#define _mm512_castpd_ps(a)          ((__m512)(a))
#define _mm512_castps_pd(a)          ((__m512d)(a))
#define _mm512_dpwssd_epi32(s, a, b) emulated_dpwssd((__m512)(s), (__m512)(a), (__m512)(b))
#define _mm512_fmadd_ps              emulated_fmadd
#define _mm512_mask_storeu_ps        emulated_store
#define _mm512_maskz_loadu_ps        emulated_load
#define _mm512_movepi32_mask(a)      emulated_signs((emulated_i32)(a))
#define _mm512_movm_epi32            emulated_expand
#define _mm512_mul_epu32(a, b)       (((emulated_u64)(a) & UINT32_MAX) * ((emulated_u64)(b) & UINT32_MAX))
#define _mm512_setzero_ps()          ((__m512){0})
#define _mm512_shuffle_f32x4         emulated_shuffle
#define _mm512_unpackhi_pd(a, b)     ((__m512d)emulated_unpack((__m512)(a), (__m512)(b), 2, 1))
#define _mm512_unpackhi_ps(a, b)     emulated_unpack(a, b, 1, 1)
#define _mm512_unpacklo_pd(a, b)     ((__m512d)emulated_unpack((__m512)(a), (__m512)(b), 2, 0))
#define _mm512_unpacklo_ps(a, b)     emulated_unpack(a, b, 1, 0)
/* clang-format on */

/* SLEEF's cinz functions give the same bits at every width. */
#define EMULATE_SLEEF(f, error)                                                        \
    EMULATED __m512 Sleef_cinz_##f##f16_##error##avx512fnofma(__m512 x)                \
    {                                                                                  \
        emulated_halves v = {x};                                                       \
                                                                                       \
        for (int h = 0; h < 2; h++)                                                    \
            v.half[h] = Sleef_cinz_##f##f8_##error##avx(v.half[h]);                    \
        return v.whole;                                                                \
    }

EMULATE_SLEEF(erf, u10)
EMULATE_SLEEF(erfc, u15)
EMULATE_SLEEF(exp, u10)
EMULATE_SLEEF(exp2, u10)
EMULATE_SLEEF(log, u10)
EMULATE_SLEEF(log1p, u10)
EMULATE_SLEEF(log2, u10)
EMULATE_SLEEF(tanh, u10)

#endif
