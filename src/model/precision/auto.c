/* auto.c — stands for the precision that the CPU multiplies fastest.
 *
 * precision.c replaces it when it is opened, and a run before it records its options. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_auto = {
    .about = {.name = "auto",
              .brief = "bf16 if all CPUs have AMX, else int16 with AVX2, else float",
              .paper = "",
              .brings = "provides automatic_precision"},
};
