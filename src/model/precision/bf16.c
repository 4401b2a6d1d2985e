/* bf16.c — products of numbers of half the width, whose sums are floats.
 *
 *     y = bf16(x) bf16(W)^T,   dW = bf16(dy)^T bf16(x),   dx = bf16(dy) bf16(W)
 *
 * The range of a float with 8 bits of its precision, so nothing is scaled.  Weights stay
 * floats: a step that is smaller than 1/256 of a weight would be lost in them.
 * Micikevicius et al., Mixed Precision Training, 2018, arXiv:1710.03740; Kalamkar et al., A
 * Study of BFLOAT16 for Deep Learning Training, 2019, arXiv:1905.12322. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_bf16 = {
    .about = {.name = "bf16",
              .brief = "matrix multiplications in bfloat16",
              .paper = "arXiv:1905.12322"},
    .compute = TALLY_COMPUTE_BF16,
};
