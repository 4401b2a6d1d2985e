/* auto.c — stands for the precision that the CPU multiplies fastest.
 *
 * precision.c replaces it when it is opened, and a run before it records its options. */

#include "model/precision/precision.h"

const tally_precision_ops tally_precision_auto = {
    .about =
        {.name = "auto",
                .brief =
             "int16 where all CPUs gain from it, else float; bf16 for pretrained models with AMX",
                .paper = "",
                .brings = "provides automatic_precision"},
};
