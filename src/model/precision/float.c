/* float.c — matrix multiplications in tally_real, the precision of the weights. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_float = {
    .about = {.name = "float",
              .brief = "matrix multiplications in the precision of the weights",
              .paper = "",
              .brings = "provides full_precision"},
    .compute = TALLY_COMPUTE_FLOAT,
};
