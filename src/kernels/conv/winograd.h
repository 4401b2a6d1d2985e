/* winograd.h — 3 x 3 convolution with a quarter of the multiplications, for
 * kernels/conv/conv.c. */

#ifndef TALLY_KERNELS_CONV_WINOGRAD_H
#define TALLY_KERNELS_CONV_WINOGRAD_H

#include "kernels/conv/conv.h"

/* The functions of conv.h, single-threaded and in tally_real. */
typedef struct tally_winograd_table {
    /* Workspace in values; 0 if direct convolution suits this shape better. */
    size_t (*workspace)(const tally_conv *c);
    void (*forward)(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *w, const tally_real *bias, tally_real *y);
    void (*data)(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                 const tally_real *dy, tally_real *dx);
    void (*weights)(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *dy, tally_real *dw);
} tally_winograd_table;

extern const tally_winograd_table tally_winograd_loops, tally_winograd_loops_avx2,
    tally_winograd_loops_avx512;

#endif
