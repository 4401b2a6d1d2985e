/* direct.h — the register-blocked inner loops of kernels/conv/conv.c.
 *
 *     y[i][o] = bias[o] + sum over runs r and k < length of x[i + r][k] w[r][k][o]
 *
 * Output positions i form rows.  Each reads the same runs of contiguous values,
 * relative to its own start; the caller guarantees that they are in bounds. */

#ifndef TALLY_KERNELS_CONV_DIRECT_H
#define TALLY_KERNELS_CONV_DIRECT_H

#include "kernels/vector/prefetch.h"

/* Outputs per weight panel.  A panel is runs × length × TALLY_PANEL; the last is padded
 * with zeros. */
enum { TALLY_PANEL = 16 };

/* In arrays of two, the vertical axis comes first. */
typedef struct tally_direct {
    size_t positions[2];
    size_t x[2], y[2]; /* row and position strides, in values */
    size_t runs[2], length;
    size_t run[2]; /* strides between runs */
    size_t panel;  /* stride between panels */
    size_t outs;
    tally_prefetch *ahead; /* two ranges that the loops prefetch */
} tally_direct;

typedef struct tally_direct_table {
    /* bias is padded like the panels; NULL: 0. */
    void (*convolve)(const tally_direct *d, const tally_real *x, const tally_real *w,
                     const tally_real *bias, tally_real *y);
    /* dw[r][k][o] <- dw[r][k][o] + sum over positions i of x[i + r][k] dy[i][o] */
    void (*weight_gradient)(const tally_direct *d, const tally_real *x,
                            const tally_real *dy, tally_real *dw);
    /* dbias[o] <- dbias[o] + sum over positions i of dy[i][o] */
    void (*sum)(const tally_direct *d, const tally_real *dy, tally_real *dbias);
    /* bf16 only: packs v[i] and v[i + step], which is 0 from n on, into words. */
    void (*pair)(const tally_real *v, size_t n, size_t step, tally_real *to);
    size_t lanes; /* values per register */
} tally_direct_table;

/* The loops for words of two bf16 numbers (kernels/gemm/bf16.h), the first in the low half;
 * both products are accumulated.  convolve pairs adjacent channels, weight_gradient adjacent
 * positions, and sum is NULL.  The last table needs AVX512_BF16. */
extern const tally_direct_table tally_direct_bf16, tally_direct_bf16_avx2,
    tally_direct_bf16_avx512, tally_direct_bf16_native;

extern const tally_direct_table tally_direct_loops, tally_direct_loops_avx2,
    tally_direct_loops_avx512;

#endif
