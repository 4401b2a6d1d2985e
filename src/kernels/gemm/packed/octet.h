/* octet.h — vectors of eight floats, on every instruction set. */

#ifndef TALLY_KERNELS_GEMM_PACKED_OCTET_H
#define TALLY_KERNELS_GEMM_PACKED_OCTET_H

#include "kernels/bits/half.h"
#include "kernels/gemm/stored.h"
#include "kernels/vector/fma.h"

enum { OCTET = 8 };

typedef float octet __attribute__((vector_size(32)));
typedef uint32_t octet_bits __attribute__((vector_size(32)));

INLINE octet load_halves(tally_stored_type type, const void *at)
{
#ifdef __F16C__
    __m128i halves = _mm_loadu_si128(at);

    if (type == TALLY_STORED_F16) return _mm256_cvtph_ps(halves);
    return (octet)_mm256_slli_epi32(_mm256_cvtepu16_epi32(halves), 16);
#else
    uint16_t halves __attribute__((vector_size(16)));

    memcpy(&halves, at, sizeof halves);
    octet v = (octet)(__builtin_convertvector(halves, octet_bits) << 16);

    for (int i = 0; type == TALLY_STORED_F16 && i < OCTET; i++)
        v[i] = tally_fp16_to_float(halves[i]);
    return v;
#endif
}

/* Eight stored values, at any alignment. */
INLINE octet load_octet(tally_stored_type type, const void *at)
{
    double wide __attribute__((vector_size(64)));
    octet v;

    if (type == TALLY_STORED_F32) {
        memcpy(&v, at, sizeof v);
        return v;
    }
    if (type != TALLY_STORED_F64) return load_halves(type, at);
    memcpy(&wide, at, sizeof wide);
    return __builtin_convertvector(wide, octet);
}

/* The first n <= OCTET of them, and zeros. */
INLINE octet load_some(tally_stored_type type, const void *at, size_t n)
{
    double padded[OCTET] = {0};

    if (n == OCTET) return load_octet(type, at);
    memcpy(padded, at, n * tally_stored_size(type));
    return load_octet(type, padded);
}

INLINE octet load_floats(const void *at)
{
    return load_octet(TALLY_STORED_F32, at);
}

INLINE void store_octet(octet v, float *to)
{
    typedef octet unaligned __attribute__((aligned(1), may_alias));

    *(unaligned *)to = v;
}

INLINE octet add_product(octet sum, octet a, octet b)
{
#ifdef __FMA__
    return _mm256_fmadd_ps(a, b, sum);
#elif defined(__aarch64__)
    union {
        octet all;
        float32x4_t half[2];
    } s = {sum}, x = {a}, y = {b};

    s.half[0] = vfmaq_f32(s.half[0], x.half[0], y.half[0]);
    s.half[1] = vfmaq_f32(s.half[1], x.half[1], y.half[1]);
    return s.all;
#else
    return sum + a * b;
#endif
}

INLINE float sum_octet(octet v)
{
    return ((v[0] + v[4]) + (v[2] + v[6])) + ((v[1] + v[5]) + (v[3] + v[7]));
}

#endif
