/* quantizer.c — a matrix, or its change, in 8, 4 or 2 bits, scaled by each row's range.
 *
 *     spacing = (max v - min v) / (2^bits - 1)
 *     code    = floor((v - min v) / spacing + r),   r = 1/2, or uniform in (0, 1)
 *
 * A row is its minimum and spacing as two floats, and ceil(width bits / 8) bytes.  For
 * changes see Wang et al., AQ-SGD, 2022, arXiv:2206.01299. */

#include "train/common/stages/quantizer.h"

#include "kernels/machine/isa.h"
#include "train/common/stages/quantizer_kernels.h"

#include <string.h>

static const quantizer_kernels *kernels(void)
{
    static const quantizer_kernels *const tables[] =
        TALLY_EACH_ISA(&stage_quantizer_kernels);

    return tables[tally_isa_used()];
}

size_t stage_quantizer_bytes(const stage_quantizer *q)
{
    return q->rows *
           (q->bits ? quantizer_offset(q, q->width) : q->width * sizeof(tally_real));
}

void stage_quantize(const stage_quantizer *q, uint64_t step, const tally_real *x,
                    const tally_real *base, void *codes)
{
    if (q->bits)
        kernels()->encode(q, step, x, base, codes);
    else
        memcpy(codes, x, stage_quantizer_bytes(q));
}

void stage_dequantize(const stage_quantizer *q, const void *codes,
                      const tally_real *base, tally_real *x)
{
    if (q->bits)
        kernels()->decode(q, codes, base, x);
    else
        memcpy(x, codes, stage_quantizer_bytes(q));
}

void stage_scale_codes(const stage_quantizer *q, double factor, void *codes)
{
    for (size_t i = 0; i < q->rows; i++) {
        char *row = (char *)codes + i * quantizer_offset(q, q->width);
        quantizer_levels levels;

        memcpy(&levels, row, sizeof levels);
        levels.low *= (float)factor;
        levels.spacing *= (float)factor;
        memcpy(row, &levels, sizeof levels);
    }
}
