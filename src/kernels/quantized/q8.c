/* q8.c — 8.5 bits per value: 8-bit integers, and a float16 scale for each block.
 *
 *     x = scale q / 127,   q from -127 to 127,   scale: the block's largest value
 *
 * Block-wise absmax quantization: Dettmers et al., 8-bit Optimizers via Block-wise
 * Quantization, 2021, arXiv:2110.02861, section 2.1.  It has the size of llama.cpp's Q8_0. */

#include "kernels/quantized/block.h"

typedef struct block {
    uint16_t scale;
    int8_t q[BLOCK];
} block;

static void quantize(const float *restrict x, size_t blocks, void *restrict to)
{
    for (block *b = to; blocks-- > 0; b++, x += BLOCK) {
        const float peak = tally_block_peak(x);

        *b = (block){tally_fp16_from_float(peak)};
        if (!tally_block_is_scaled(peak)) continue;
        const float inverse = 127 / tally_fp16_to_float(b->scale);

        for (size_t i = 0; i < BLOCK; i++) {
            const int32_t q = tally_block_round(x[i] * inverse);

            b->q[i] = (int8_t)(q < -127 ? -127 : q > 127 ? 127 : q);
        }
    }
}

static void dequantize(const void *restrict from, size_t blocks, float *restrict x)
{
    for (const block *b = from; blocks-- > 0; b++, x += BLOCK) {
        const float step = tally_fp16_to_float(b->scale) * (1.0f / 127);

        for (size_t i = 0; i < BLOCK; i++)
            x[i] = step * (float)b->q[i];
    }
}

const tally_quantized_ops tally_quantized_q8 = {
    .about = {.name = "q8", .brief = "8-bit integers in blocks of 32"},
    .block_bytes = sizeof(block),
    .quantize = quantize,
    .dequantize = dequantize,
};
