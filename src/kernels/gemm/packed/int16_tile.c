/* int16_tile.c — the microkernel of tile.h for pairs of 16-bit integers.
 *
 *     c[i][j] = (sum over k of qa[i][k] qb[j][k]) sa[i] sb[j]
 *
 * The sum is exact (pack.c shows why), so every instruction set gives the bits of the
 * portable code. */

#include "kernels/gemm/packed/madd.h"
#include "kernels/gemm/packed/tile.h"

#if defined(__AVX512VNNI__)
#    define NAME "AVX512-VNNI"
#elif defined(__AVX512F__)
#    define NAME "AVX-512"
#elif defined(__AVXVNNI__)
#    define NAME "AVX-VNNI"
#elif defined(__AVX2__)
#    define NAME "AVX2"
#elif defined(__aarch64__)
#    define NAME "NEON"
#else
#    define NAME "portable"
#endif

#if defined(__AVX2__) && !defined(__AVXVNNI__) && !defined(__AVX512VNNI__)

INLINE void accumulate(words a, const words b[VECTORS], words sum[VECTORS])
{
    tally_add_pair_products(a, b, sum);
}

#else

/* In each word: sum + the product of the low halves + that of the high halves. */
INLINE words add_products(words sum, words a, words b)
{
#    if defined(__AVX512VNNI__)
    return (words)_mm512_dpwssd_epi32((__m512i)sum, (__m512i)a, (__m512i)b);
#    elif defined(__AVXVNNI__)
    return (words)_mm256_dpwssd_avx_epi32((__m256i)sum, (__m256i)a, (__m256i)b);
#    elif defined(__aarch64__)
    return vmlal_s16(vmlal_s16(sum, vmovn_s32(a), vmovn_s32(b)), vshrn_n_s32(a, 16),
                     vshrn_n_s32(b, 16));
#    else
    /* Unsigned, because the sums of a line whose scale is NaN may wrap around. */
    typedef uint32_t bits __attribute__((vector_size(BYTES)));
    words low = ((words)((bits)a << 16) >> 16) * ((words)((bits)b << 16) >> 16);

    return (words)((bits)sum + (bits)low + (bits)((a >> 16) * (b >> 16)));
#    endif
}

INLINE void accumulate(words a, const words b[VECTORS], words sum[VECTORS])
{
    UNROLLED
    for (size_t v = 0; v < VECTORS; v++)
        sum[v] = add_products(sum[v], a, b[v]);
}

#endif

INLINE floats value_of(words sum, const float *scale_a, const float *scale_b)
{
    return __builtin_convertvector(sum, floats) * *scale_a *
           (floats)load_words(scale_b);
}

const tally_packed_kernel tally_int16_kernel = {NAME, ROWS, COLUMNS, true, multiply};
