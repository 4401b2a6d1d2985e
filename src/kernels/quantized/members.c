/* members.c — the quantized types as compiled for one instruction set. */

#include "kernels/quantized/quantized.h"

tally_members tally_quantized_members = {

#define QUANTIZED(name) &tally_quantized_##name.about,
#include "kernels/quantized/list.def"
#undef QUANTIZED
    NULL,
};
