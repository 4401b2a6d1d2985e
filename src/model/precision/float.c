/* float.c — products of the numbers that weights are: tally_real. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_float = {
    .about = {.name = "float",
              .brief = "matrix multiplications in the precision of the weights",
              .paper = ""},
    .compute = TALLY_COMPUTE_FLOAT,
};
