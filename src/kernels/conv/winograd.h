/* winograd.h — convolutions of 3 x 3 with a quarter of the products, for kernels/conv/conv.c. */

#ifndef TALLY_KERNELS_CONV_WINOGRAD_H
#define TALLY_KERNELS_CONV_WINOGRAD_H

#include "kernels/conv/conv.h"

/* The functions of conv.h, on one thread and of plain numbers. */
typedef struct tally_winograd_table {
    /* Values of scratch; 0: direct sums suit this convolution better. */
    size_t (*room)(const tally_conv *c);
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
