/* levels.h — quantizers with up to four levels, for the values that top-k keeps.
 *
 * Each sorts the values into bins, and a value decodes to the mean of its bin:
 *
 *     sign and magnitude   sign(v), and whether |v| is above the mean magnitude
 *     sign only            sign(v)
 *     deviations           clamp(round((v - mu) / (1.5 sigma)) + 2, 0, 3), with the mean mu
 *                          and the sample standard deviation sigma of the values
 *
 * The last is that of SparseLoCo's code (Sarfi et al. 2025, arXiv:2508.15706).  Top-k keeps no
 * values near 0, so it leaves two of its bins nearly empty; the first uses all four.
 *
 * The table holds the means as bfloat16, rounded towards 0.  The first two quantizers are
 * symmetric, and store only the means of the magnitudes. */

#ifndef TALLY_KERNELS_BITS_LEVELS_H
#define TALLY_KERNELS_BITS_LEVELS_H

#include "kernels/bits/half.h"
#include "kernels/bits/rice.h"

#include <math.h>

typedef enum tally_quantizer {
    TALLY_SIGN_AND_MAGNITUDE,
    TALLY_SIGN_ONLY,
    TALLY_DEVIATIONS,
    TALLY_UNQUANTIZED /* a code is the value as a float, and there is no table */
} tally_quantizer;

enum { TALLY_MAX_LEVELS = 4, TALLY_LEVEL_BITS = 16 };

static inline unsigned tally_levels_bins(tally_quantizer q)
{
    if (q == TALLY_UNQUANTIZED) return 0;
    return q == TALLY_DEVIATIONS ? 4 : q == TALLY_SIGN_AND_MAGNITUDE ? 2 : 1;
}

static inline unsigned tally_levels_code_bits(tally_quantizer q)
{
    return q == TALLY_UNQUANTIZED ? 32 : q == TALLY_SIGN_ONLY ? 1 : 2;
}

/* The low bit of a code is the sign. */
static inline void tally_levels_of_magnitudes(const float *v, size_t c, bool splits,
                                              unsigned char *code)
{
    double mean = 0;

    for (size_t j = 0; j < c; j++)
        mean += fabs((double)v[j]);
    mean /= (double)c;
    for (size_t j = 0; j < c; j++)
        code[j] =
            (unsigned char)((v[j] < 0) + 2 * (splits && fabs((double)v[j]) > mean));
}

static inline void tally_levels_of_deviations(const float *v, size_t c,
                                              unsigned char *code)
{
    double mu = 0, squares = 0;

    for (size_t j = 0; j < c; j++)
        mu += (double)v[j];
    mu /= (double)c;
    for (size_t j = 0; j < c; j++)
        squares += ((double)v[j] - mu) * ((double)v[j] - mu);
    const double width = c > 1 ? 1.5 * sqrt(squares / (double)(c - 1)) : 0;

    for (size_t j = 0; j < c; j++) {
        const double z = (double)v[j] - mu;

        code[j] = (unsigned char)((z > -1.5 * width) + (z > -0.5 * width) +
                                  (z > 0.5 * width));
    }
}

/* code[0 .. c) <- the codes of v[0 .. c), c > 0; writes their table.  The table is not finite if a value
 * is not. */
static inline void tally_levels_write(tally_quantizer q, const float *v, size_t c,
                                      unsigned char *code, tally_packer *to)
{
    const bool is_symmetric = q != TALLY_DEVIATIONS;

    if (is_symmetric)
        tally_levels_of_magnitudes(v, c, q == TALLY_SIGN_AND_MAGNITUDE, code);
    else
        tally_levels_of_deviations(v, c, code);
    for (unsigned bin = 0; bin < tally_levels_bins(q); bin++) {
        double sum = 0;
        size_t count = 0;

        for (size_t j = 0; j < c; j++) {
            const bool is_in_bin = (unsigned)code[j] >> is_symmetric == bin;
            const uint32_t bits = tally_float_bits(is_symmetric ? fabsf(v[j]) : v[j]);

            sum += (double)tally_bits_float(tally_select_bits(is_in_bin, bits, 0));
            count += is_in_bin;
        }
        const float mean = count ? (float)(sum / (double)count) : 0;

        tally_pack(to, tally_float_bits(mean) >> (32 - TALLY_LEVEL_BITS),
                   TALLY_LEVEL_BITS);
    }
}

/* Reads a table, and returns the values of all codes for tally_level. */
static inline uint64_t tally_levels_read(tally_quantizer q, tally_bit_reader *from)
{
    uint64_t levels = 0;

    for (unsigned bin = 0; bin < tally_levels_bins(q); bin++) {
        const uint64_t mean = tally_read_bits(from, TALLY_LEVEL_BITS),
                       negated = mean ^ 0x8000;

        levels |= q == TALLY_DEVIATIONS ? mean << bin * TALLY_LEVEL_BITS
                                        : (mean | negated << TALLY_LEVEL_BITS)
                                              << 2 * bin * TALLY_LEVEL_BITS;
    }
    return levels;
}

static inline float tally_level(uint64_t levels, unsigned code)
{
    return tally_bf16_to_float((uint16_t)(levels >> code * TALLY_LEVEL_BITS));
}

#endif
