/* quantizer.h — a matrix, or its change, in 8, 4 or 2 bits, scaled by each row's range. */

#ifndef TALLY_TRAIN_COMMON_STAGES_QUANTIZER_H
#define TALLY_TRAIN_COMMON_STAGES_QUANTIZER_H

#include "tally/layout.h"

typedef struct stage_quantizer {
    size_t rows, width;
    unsigned bits;   /* 8, 4 or 2; 0: the values as they are */
    bool stochastic; /* unbiased rounding; otherwise to the nearest level */
    uint64_t seed;   /* of stochastic rounding */
} stage_quantizer;

/* The length of the codes, which need no alignment. */
size_t stage_quantizer_bytes(const stage_quantizer *q);

/* codes <- Q(x - base).  base: NULL to send values; to send changes, what the receiver has
 * decoded so far.  step: selects the random numbers. */
void stage_quantize(const stage_quantizer *q, uint64_t step, const tally_real *x,
                    const tally_real *base, void *codes);

/* x <- base + the decoded values; x may be base.  A row that was not finite becomes NaN. */
void stage_dequantize(const stage_quantizer *q, const void *codes,
                      const tally_real *base, tally_real *x);

/* Multiplies the values that the codes stand for.  Needs q->bits > 0. */
void stage_scale_codes(const stage_quantizer *q, double factor, void *codes);

#endif
