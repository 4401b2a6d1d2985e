/* lowered.h — convolution with many channels as a matrix multiplication, for kernels/conv/conv.c. */

#ifndef TALLY_KERNELS_CONV_LOWERED_H
#define TALLY_KERNELS_CONV_LOWERED_H

#include "kernels/conv/conv.h"

/* Its workspace is 0 if direct convolution suits the shape better. */
extern const tally_conv_method tally_conv_lowered;

#endif
