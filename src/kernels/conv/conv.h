/* conv.h — convolutions of pictures, their derivatives, and what they need.
 *
 *     y[i][o] = bias[o] + sum over taps k and channels c of w[o][c][k] x[i + k][c]
 *
 * Pictures are channels last (kernels/conv/im2col.h); w is out × channels / groups × size[0] ×
 * size[1].  Channels and outputs fall into `groups` equal parts, each with its own. The
 * three functions are each other's derivatives: the value is linear in x and in w.
 *
 * Each picture has the same bits whatever others there are; products are fused with sums
 * where the processor can, so its kind may matter.  Any thread may call. */

#ifndef TALLY_KERNELS_CONV_CONV_H
#define TALLY_KERNELS_CONV_CONV_H

#include "kernels/conv/im2col.h"

/* All of one type: two are equal when their bytes are. */
typedef struct tally_conv {
    tally_sliding x;
    size_t out, groups;
} tally_conv;

/* Of the sum <y, dy>, which is linear in x, in w and in dy, each derivative is computed
 * from the other two: which one. */
typedef enum tally_conv_part {
    TALLY_CONV_DATA,    /* by x */
    TALLY_CONV_WEIGHTS, /* by w */
    TALLY_CONV_FORWARD  /* by dy: y */
} tally_conv_part;

/* Weights of one output. */
size_t tally_conv_fan_in(const tally_conv *c);

/* Values of scratch that each of the calls below wants at `room`. */
size_t tally_conv_workspace(const tally_conv *c);

/* The numbers that are multiplied; sums are tally_real. */
typedef enum tally_conv_mode {
    TALLY_CONV_PLAIN,
    TALLY_CONV_ROUNDED, /* to bf16 (kernels/gemm/bf16.h) */
    TALLY_CONV_PAIRED   /* two such in a word, where that can be */
} tally_conv_mode;

/* The faster way to multiply bf16 numbers here. */
tally_conv_mode tally_conv_bf16_mode(void);

/* So many pictures, and scratch. */
typedef struct tally_conv_batch {
    size_t count;
    tally_real *room;
    tally_conv_mode form;
} tally_conv_batch;

/* y <- x convolved with w, and bias unless it is NULL. */
void tally_conv_forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                        const tally_real *w, const tally_real *bias, tally_real *y);

/* dx <- the derivative of <y, dy> by x. */
void tally_conv_data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                     const tally_real *dy, tally_real *dx);

/* dw, dbias <- the derivatives of <y, dy> by w and by bias; either may be
 * NULL. */
void tally_conv_weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                        const tally_real *dy, tally_real *dw, tally_real *dbias);

#endif
