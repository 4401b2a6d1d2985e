/* winograd.h — 3 x 3 convolution with a quarter of the multiplications, for
 * kernels/conv/conv.c. */

#ifndef TALLY_KERNELS_CONV_WINOGRAD_H
#define TALLY_KERNELS_CONV_WINOGRAD_H

#include "kernels/conv/conv.h"

/* The `loops` methods are for up to 128 x 128 channels, and the `wide` ones for more. */
extern const tally_conv_method tally_winograd_loops, tally_winograd_loops_avx2,
    tally_winograd_loops_avx512;
extern const tally_conv_method tally_winograd_wide, tally_winograd_wide_avx2,
    tally_winograd_wide_avx512;

#endif
