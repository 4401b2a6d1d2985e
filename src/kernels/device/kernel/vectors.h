/* vectors.h — the kernels that pass over flat vectors.  It is a part of kernels.h.
 *
 * Vectors of a kernel may be the same, except in transpose. */

#ifndef TALLY_KERNELS_DEVICE_KERNEL_VECTORS_H
#define TALLY_KERNELS_DEVICE_KERNEL_VECTORS_H

#include "kernels/device/kernel/coding.h"

/* to <- scale (x + factor y / divisor), in this order.  x may be NULL.  With units, item i is that unit. */
typedef struct combine_arguments {
    tally_span span;
    const device_unit *units;
    tally_real *to;
    const tally_real *x, *y;
    tally_real scale, factor, divisor;
} combine_arguments;

/* Sets the flag to 1 if x has a value that is not finite or, with y, one whose bits differ from those of y. */
typedef struct inspect_arguments {
    tally_span span;
    const tally_real *x, *y;
    unsigned char *flag;
} inspect_arguments;

/* A part of a bucket. */
typedef struct transposed_part {
    tally_span span, bucket;
} transposed_part;

/* Reads each bucket as a matrix, whose last row may be shorter, and transposes it or undoes that.  Item i is
 * part i of the untransposed vector. */
typedef struct transpose_arguments {
    const transposed_part *parts;
    const tally_real *from;
    tally_real *to;
    unsigned columns;
    bool undoes;
} transpose_arguments;

/* A step of the optimizer sgd or, with m, of nesterov:form=buffer; without weight decay. */
typedef struct descend_arguments {
    tally_span span;
    tally_real *w, *m;
    const tally_real *g;
    tally_real rate, beta;
} descend_arguments;

/* Where a rank continues after a round of train/other/local/streaming.c: y = x - factor unsent. */
typedef struct round_anchor {
    const tally_real *x, *unsent; /* unsent NULL: y = x */
    tally_real factor;
} round_anchor;

static inline tally_real round_anchor_at(round_anchor y, size_t i)
{
    return y.unsent ? y.x[i] - y.factor * y.unsent[i] : y.x[i];
}

/* change <- y - w, or 0 where that is not finite; and sent <- w unless it is NULL. */
typedef struct round_change_arguments {
    tally_span span;
    round_anchor y;
    const tally_real *w;
    tally_real *change, *sent;
} round_change_arguments;

/* w <- y + (w - sent), or without `sent`, y + alpha (w - y). */
typedef struct round_merge_arguments {
    tally_span span;
    round_anchor y;
    tally_real *w;
    const tally_real *sent;
    tally_real alpha;
} round_merge_arguments;

#endif
