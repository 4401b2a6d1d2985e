/* int8.c — integers from -127 to 127 with a per-tensor scale.
 *
 *     y_i = s round(x_i / s),   s = max |x| / 127
 *
 * Jacob et al., Quantization and Training of Neural Networks for Efficient
 * Integer-Arithmetic-Only Inference, 2017, arXiv:1712.05877, without its zero point.
 * Here the gradients of the backward pass are quantized too. */

#include "model/precision/narrow.h"
#include "model/precision/precision.h"

static void round_range(const void *context, size_t first, size_t end)
{
    const precision_rounding r = *(const precision_rounding *)context;
    const tally_real unit = r.largest / 127;
    const tally_real back = (double)r.largest > 1e-30 ? 127 / r.largest : 0;

    for (size_t i = first; i < end; i++)
        r.to[i] = PRECISION_ROUND(r.x[i] * back) * unit;
}

const tally_precision_ops tally_precision_int8 = {
    .about = {.name = "int8",
              .brief = "matrix multiplications in 8-bit integers",
              .paper = "arXiv:1712.05877"},
    .round = precision_round_scaled,
};
