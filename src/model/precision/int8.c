/* int8.c — integers from -127 to 127 with a per-tensor scale.
 *
 *     y_i = s round(x_i / s),   s = max |x| / 127
 *
 * Jacob et al., Quantization and Training of Neural Networks for Efficient
 * Integer-Arithmetic-Only Inference, 2017, arXiv:1712.05877, without its zero point.
 * Here the gradients of the backward pass are quantized too. */

#include "model/precision/narrow.h"
#include "model/precision/precision.h"

static void round_each(const void *context, const tally_real *x, size_t n,
                       tally_real *to)
{
    const tally_real largest = precision_largest(x, n), unit = largest / 127;
    const tally_real back = (double)largest > 1e-30 ? 127 / largest : 0;

    (void)context;
    for (size_t i = 0; i < n; i++)
        to[i] = PRECISION_ROUND(x[i] * back) * unit;
}

const tally_precision_ops tally_precision_int8 = {
    .about = {.name = "int8",
              .brief = "matrix multiplications in 8-bit integers",
              .paper = "arXiv:1712.05877"},
    .round = round_each,
};
