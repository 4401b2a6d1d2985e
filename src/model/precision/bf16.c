/* bf16.c — matrix multiplications with bfloat16 inputs and float accumulation.
 *
 *     y = bf16(x) bf16(W)^T,   dW = bf16(dy)^T bf16(x),   dx = bf16(dy) bf16(W)
 *
 * bfloat16 has the range of a float and 8 bits of precision, so no loss scaling is
 * needed.  Weights stay floats, because an update below 1/256 of a weight would be
 * lost.  Micikevicius et al., Mixed Precision Training, 2018, arXiv:1710.03740;
 * Kalamkar et al., A Study of BFLOAT16 for Deep Learning Training, 2019,
 * arXiv:1905.12322. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_bf16 = {
    .about = {.name = "bf16",
              .brief = "matrix multiplications in bfloat16",
              .paper = "arXiv:1905.12322",
              .brings = "provides native_bf16"},
    .compute = TALLY_COMPUTE_BF16,
};
