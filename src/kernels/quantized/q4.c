/* q4.c — 4.5 bits per value: 16 unevenly spaced levels, and a float16 scale for each block.
 *
 *     x = scale level(q) / 128,   level(q) = q (8 + |q|),   q from -8 to 7
 *
 * The levels are denser near 0, where most weights are, as in NF4: Dettmers et al., QLoRA,
 * 2023, arXiv:2305.14314, section 3.  Unlike NF4's they need no table and no search:
 * |q| = sqrt(16 + |level|) - 4.  The scale has a sign, so that the block's largest value gets
 * the side with the extra level.  A few scales are tried, each is refitted to its levels by
 * least squares, and the best is kept.  Unlike in QLoRA, a block has 32 values, and the scales
 * are not quantized again.
 *
 * It has the size of llama.cpp's Q4_0, and about 0.8 of its squared error on normal values. */

#include "kernels/quantized/block.h"

typedef struct block {
    uint16_t scale;
    uint8_t q[BLOCK / 2]; /* q + 8 of value i, and above it that of value i + 16 */
} block;

enum { HALF = BLOCK / 2 };

/* The levels that the largest value is tried at, before rounding. */
static const float peak_levels[] = {-115, -123, -131, -139};

enum { TRIALS = sizeof peak_levels / sizeof *peak_levels };

static inline float level_of(int32_t q)
{
    return (float)q * (8 + fabsf((float)q));
}

static inline int32_t code_of(float level)
{
    const int32_t q = tally_block_round(copysignf(sqrtf(16 + fabsf(level)) - 4, level));

    return q < -8 ? -8 : q > 7 ? 7 : q;
}

/* Sums a block in a fixed order. */
static inline float sum_of(const float x[BLOCK])
{
    float s[8];

    for (size_t i = 0; i < 8; i++)
        s[i] = (x[i] + x[i + 8]) + (x[i + 16] + x[i + 24]);
    return ((s[0] + s[4]) + (s[2] + s[6])) + ((s[1] + s[5]) + (s[3] + s[7]));
}

/* q <- the codes of x times `factor`; *step <- the best factor of their levels.  Returns the
 * part of the sum of squares of x that they explain. */
static inline float fit(const float *restrict x, float factor, int32_t *restrict q,
                        float *step)
{
    float products[BLOCK], squares[BLOCK];

    for (size_t i = 0; i < BLOCK; i++) {
        q[i] = code_of(x[i] * factor);
        const float level = level_of(q[i]);

        products[i] = level * x[i];
        squares[i] = level * level;
    }
    const float product = sum_of(products);

    *step = product / sum_of(squares);
    return *step * product;
}

static void quantize(const float *restrict x, size_t blocks, void *restrict to)
{
    for (block *b = to; blocks-- > 0; b++, x += BLOCK) {
        const float peak = tally_block_peak(x);
        float step[TRIALS], explained[TRIALS];
        int32_t q[TRIALS][BLOCK];
        size_t best = 0;

        if (!tally_block_is_scaled(peak)) {
            b->scale = tally_fp16_from_float(peak);
            memset(b->q, 0x88, sizeof b->q);
            continue;
        }
        for (size_t k = 0; k < TRIALS; k++)
            explained[k] = fit(x, peak_levels[k] / peak, q[k], &step[k]);
        for (size_t k = 1; k < TRIALS; k++)
            best = explained[k] > explained[best] ? k : best;
        b->scale = tally_fp16_from_float(128 * step[best]);
        for (size_t i = 0; i < HALF; i++)
            b->q[i] = (uint8_t)((q[best][i] + 8) | (q[best][i + HALF] + 8) << 4);
    }
}

static void dequantize(const void *restrict from, size_t blocks, float *restrict x)
{
    for (const block *b = from; blocks-- > 0; b++, x += BLOCK) {
        const float step = tally_fp16_to_float(b->scale) * (1.0f / 128);
        int32_t both[HALF];

#pragma GCC unroll 1 /* or it is unrolled before it is vectorized */
        for (size_t i = 0; i < HALF; i++)
            both[i] = b->q[i];
#pragma GCC unroll 1
        for (size_t i = 0; i < HALF; i++) {
            x[i] = step * level_of((both[i] & 15) - 8);
            x[i + HALF] = step * level_of((both[i] >> 4) - 8);
        }
    }
}

const tally_quantized_ops tally_quantized_q4 = {
    .about = {.name = "q4", .brief = "16 unevenly spaced levels in blocks of 32"},
    .block_bytes = sizeof(block),
    .quantize = quantize,
    .dequantize = dequantize,
};
