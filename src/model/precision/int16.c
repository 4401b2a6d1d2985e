/* int16.c — matrix multiplications in block-scaled 16-bit integers.
 *
 *     y = q(x) q(W)^T,   dW = q(dy)^T q(x),   dx = q(dy) q(W)
 *
 * q scales each block of up to 768 values along the sum by its Euclidean norm and rounds
 * it (kernels/gemm/packed/pack.c), so that integer sums are exact and no loss scaling is
 * needed.  Small multiplications and attention scores stay in tally_real, and so do all
 * convolutions but those of kernels/conv/lowered.c.  A block whose norm is below 1e-17 loses
 * precision, and one above 1.8e19 gives NaN.  A weight gradient is scaled per micro-batch, so
 * it depends on how the global batch is divided.  The method is Tally's own. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_int16 = {
    .about = {.name = "int16",
              .brief = "large matrix multiplications in block-scaled 16-bit integers",
              .paper = "",
              .brings = "provides approximates_float"},
    .compute = TALLY_COMPUTE_INT16,
};
