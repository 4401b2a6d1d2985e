/* conv.h — 2-D convolution and its gradients.
 *
 *     y[i][o] = bias[o] + sum over taps k and channels c of w[o][c][k] x[i + k][c]
 *
 * Images are channels-last (kernels/conv/im2col.h); w is out × channels / groups ×
 * size[0] × size[1].  Channels and outputs are split into `groups` independent groups.
 * The three functions are each other's derivatives, since the result is linear in x and
 * in w.
 *
 * The result for an image is bit-identical whatever else is in the batch, unless the
 * convolution is a matrix multiplication (kernels/conv/lowered.c).  It may
 * depend on the CPU, because fused multiply-add is used where available.
 * Thread-safe. */

#ifndef TALLY_KERNELS_CONV_CONV_H
#define TALLY_KERNELS_CONV_CONV_H

#include "kernels/conv/im2col.h"

/* All members have one type, so there is no padding and memcmp compares two. */
typedef struct tally_conv {
    tally_sliding x;
    size_t out, groups;
} tally_conv;

/* <y, dy> is linear in x, w and dy, and its derivative with respect to each is computed
 * from the other two. */
typedef enum tally_conv_part {
    TALLY_CONV_DATA,    /* with respect to x */
    TALLY_CONV_WEIGHTS, /* with respect to w */
    TALLY_CONV_FORWARD  /* with respect to dy: y */
} tally_conv_part;

/* Weights per output channel. */
static inline size_t tally_conv_fan_in(const tally_conv *c)
{
    return c->x.channels / c->groups * c->x.size[0] * c->x.size[1];
}

/* Size in values of the workspace that the calls below need at `workspace`. */
size_t tally_conv_workspace(const tally_conv *c);

/* The type of the multiplied numbers; accumulation is in tally_real. */
typedef enum tally_conv_mode {
    TALLY_CONV_PLAIN,
    TALLY_CONV_ROUNDED, /* rounded to bf16 (kernels/gemm/bf16.h) */
    TALLY_CONV_PAIRED,  /* two bf16 per word, where possible */
    TALLY_CONV_INT16    /* plain, but 16-bit integers in kernels/conv/lowered.c */
} tally_conv_mode;

/* The faster bf16 mode on this CPU. */
tally_conv_mode tally_conv_bf16_mode(void);

/* The number of images, and the workspace. */
typedef struct tally_conv_batch {
    size_t count;
    tally_real *workspace;
    tally_conv_mode form;
} tally_conv_batch;

/* y <- x convolved with w, plus bias unless it is NULL. */
void tally_conv_forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                        const tally_real *w, const tally_real *bias, tally_real *y);

/* dx <- the gradient of <y, dy> with respect to x. */
void tally_conv_data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                     const tally_real *dy, tally_real *dx);

/* dw, dbias <- the gradients of <y, dy> with respect to w and bias; either may be
 * NULL. */
void tally_conv_weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                        const tally_real *dy, tally_real *dw, tally_real *dbias);

/* The functions of a convolution method other than the direct one. */
typedef struct tally_conv_method {
    /* Workspace in values, of all threads; 0 if direct convolution suits this shape better. */
    size_t (*workspace)(const tally_conv *c);
    void (*forward)(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *w, const tally_real *bias, tally_real *y);
    void (*data)(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                 const tally_real *dy, tally_real *dx);
    void (*weights)(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *dy, tally_real *dw);
} tally_conv_method;

#endif
