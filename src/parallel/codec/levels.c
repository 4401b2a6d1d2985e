/* levels.c — quantizers with up to four levels, for the values that top-k keeps.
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

#include "parallel/codec/levels.h"

#include "kernels/bits/half.h"

#include <math.h>

enum { MEAN_BITS = 16 };

static unsigned bins_of(tally_quantizer q)
{
    return q == TALLY_DEVIATIONS ? 4 : q == TALLY_SIGN_AND_MAGNITUDE ? 2 : 1;
}

unsigned tally_levels_code_bits(tally_quantizer q)
{
    return q == TALLY_SIGN_ONLY ? 1 : 2;
}

unsigned tally_levels_table_bits(tally_quantizer q)
{
    return MEAN_BITS * bins_of(q);
}

/* The low bit of a code is the sign. */
static void code_magnitudes(const float *v, size_t c, bool splits, unsigned char *code)
{
    double mean = 0;

    for (size_t j = 0; j < c; j++)
        mean += fabs((double)v[j]);
    mean /= (double)c;
    for (size_t j = 0; j < c; j++)
        code[j] =
            (unsigned char)((v[j] < 0) + 2 * (splits && fabs((double)v[j]) > mean));
}

static void code_deviations(const float *v, size_t c, unsigned char *code)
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

void tally_levels_write(tally_quantizer q, const float *v, size_t c,
                        unsigned char *code, tally_packer *to)
{
    const bool symmetric = q != TALLY_DEVIATIONS;
    double sum[TALLY_MAX_LEVELS] = {0};
    size_t count[TALLY_MAX_LEVELS] = {0};

    if (symmetric)
        code_magnitudes(v, c, q == TALLY_SIGN_AND_MAGNITUDE, code);
    else
        code_deviations(v, c, code);
    for (size_t j = 0; j < c; j++) {
        const unsigned bin = symmetric ? code[j] / 2U : code[j];

        sum[bin] += symmetric ? fabs((double)v[j]) : (double)v[j];
        count[bin]++;
    }
    for (unsigned bin = 0; bin < bins_of(q); bin++) {
        const float mean = count[bin] ? (float)(sum[bin] / (double)count[bin]) : 0;

        tally_pack(to, tally_float_bits(mean) >> (32 - MEAN_BITS), MEAN_BITS);
    }
}

void tally_levels_read(tally_quantizer q, tally_bit_reader *from,
                       float level[TALLY_MAX_LEVELS])
{
    for (size_t bin = 0; bin < bins_of(q); bin++) {
        const float mean =
            tally_bf16_to_float((uint16_t)tally_read_bits(from, MEAN_BITS));

        if (q == TALLY_DEVIATIONS) {
            level[bin] = mean;
        } else {
            level[2 * bin] = mean;
            level[2 * bin + 1] = -mean;
        }
    }
}
