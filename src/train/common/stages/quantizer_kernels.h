/* quantizer_kernels.h — the loops of quantizer.c, compiled for each instruction set. */

#ifndef TALLY_TRAIN_COMMON_STAGES_QUANTIZER_KERNELS_H
#define TALLY_TRAIN_COMMON_STAGES_QUANTIZER_KERNELS_H

#include "train/common/stages/quantizer.h"

/* The header of an encoded row. */
typedef struct quantizer_levels {
    float low, spacing;
} quantizer_levels;

/* The bytes of a row's header and its first `count` codes. */
static inline size_t quantizer_offset(const stage_quantizer *q, size_t count)
{
    return sizeof(quantizer_levels) + (count * q->bits + 7) / 8;
}

/* stage_quantize and stage_dequantize for q->bits > 0. */
typedef struct quantizer_kernels {
    void (*encode)(const stage_quantizer *q, uint64_t step, const tally_real *x,
                   const tally_real *base, uint8_t *to);
    void (*decode)(const stage_quantizer *q, const uint8_t *from,
                   const tally_real *base, tally_real *x);
} quantizer_kernels;

extern const quantizer_kernels stage_quantizer_kernels, stage_quantizer_kernels_avx2,
    stage_quantizer_kernels_avx512;

#endif
