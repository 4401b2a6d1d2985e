/* direct.h — convolutions as sums that never leave the registers: the inner loops of
 * kernels/conv/conv.c.
 *
 *     y[i][o] = bias[o] + sum over runs r and k < length of x[i + r][k] w[r][k][o]
 *
 * Places i stand in lines.  Each reads the same runs of neighbouring values, counted
 * from its own start; who calls sees to it that they are there. */

#ifndef TALLY_KERNELS_CONV_DIRECT_H
#define TALLY_KERNELS_CONV_DIRECT_H

#include "kernels/vector/prefetch.h"

/* Outputs whose weights lie together: a panel is runs × length × TALLY_PANEL, and what
 * the last has too many of is 0. */
enum { TALLY_PANEL = 16 };

/* Pairs are vertical first. */
typedef struct tally_direct {
    size_t positions[2];
    size_t x[2], y[2]; /* values from line to line, and from place to place */
    size_t runs[2], length;
    size_t run[2]; /* values from run to run */
    size_t panel;  /* weights from panel to panel */
    size_t outs;
    tally_prefetch *ahead; /* two, which convolve and weigh fetch of */
} tally_direct;

typedef struct tally_direct_table {
    /* bias: as many as the panels have; NULL: 0. */
    void (*convolve)(const tally_direct *d, const tally_real *x, const tally_real *w,
                     const tally_real *bias, tally_real *y);
    /* dw[r][k][o] <- dw[r][k][o] + sum over places i of x[i + r][k] dy[i][o] */
    void (*weight_gradient)(const tally_direct *d, const tally_real *x,
                            const tally_real *dy, tally_real *dw);
    /* dbias[o] <- dbias[o] + sum over places i of dy[i][o] */
    void (*sum)(const tally_direct *d, const tally_real *dy, tally_real *dbias);
    /* Of halves alone: words of v[i] and v[i + step], which is 0 from n on. */
    void (*pair)(const tally_real *v, size_t n, size_t step, tally_real *to);
    size_t lanes; /* values of a register */
} tally_direct_table;

/* The same on words of two bf16 numbers (kernels/gemm/bf16.h), the first in the lower half, whose
 * products are both added: convolve reads neighbouring channels, weigh neighbouring places.
 * There is no sum.  The last is for processors that have an instruction for it. */
extern const tally_direct_table tally_direct_bf16, tally_direct_bf16_avx2,
    tally_direct_bf16_avx512, tally_direct_bf16_native;

extern const tally_direct_table tally_direct_loops, tally_direct_loops_avx2,
    tally_direct_loops_avx512;

#endif
