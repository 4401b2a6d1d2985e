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

INLINE void read_levels(const block *restrict b, float *restrict to)
{
#ifdef __AVX2__
    for (size_t i = 0; i < BLOCK; i += OCTET)
        store_octet(_mm256_cvtepi32_ps(_mm256_cvtepi8_epi32(_mm_loadu_si64(b->q + i))),
                    to + i);
#else
    for (size_t i = 0; i < BLOCK; i++)
        to[i] = b->q[i];
#endif
}

#define LEVEL_OF_SCALE 127
#include "kernels/quantized/values.h"

const tally_quantized_ops tally_quantized_q8 = {
    .about = {.name = "q8", .brief = "8-bit integers in blocks of 32"},
    .block_bytes = sizeof(block),
    .quantize = quantize,
    .dequantize = dequantize,
    .dot = dot,
};
