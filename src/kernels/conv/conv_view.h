/* conv_view.h — describes a convolution in the terms of kernels/conv/direct.h. */

#ifndef TALLY_KERNELS_CONV_CONV_VIEW_H
#define TALLY_KERNELS_CONV_CONV_VIEW_H

#include "kernels/conv/conv.h"
#include "kernels/conv/direct.h"

/* Kernel taps along one axis, in the order in which they read the image: from `first`
 * in steps of `next`, which may wrap around to be negative. */
typedef struct tally_conv_taps {
    size_t count, first, next;
} tally_conv_taps;

/* An image is read from a zero-padded frame, with at[i] rows or columns before it. */
typedef struct tally_conv_view {
    tally_conv_mode form; /* of frames and panels; pairs are adjacent channels */
    size_t in[2], at[2], frame[2], channels;
    size_t x, y; /* offsets of the first position in the frame and in the output */
    size_t top, move,
        reach; /* in rows: the first one read; steps per position and per run */
    tally_direct loops; /* of one group */
    tally_conv_taps taps[2];
    size_t reads, read,
        write;    /* per tap: channels read; input and output strides in w */
    size_t fused; /* adjacent positions that the loops treat as one */
} tally_conv_view;

/* The view of x for computing y; and the view of dy for computing the pixels first[],
 * first[] + stride, ... of dx, whose frame does not depend on `first`. */
tally_conv_view tally_conv_view_x(const tally_conv *c);
tally_conv_view tally_conv_view_dy(const tally_conv *c, const size_t first[2]);

/* Switches v to bf16 pairs, so that its loops count words; false if the channels cannot
 * be paired. */
bool tally_conv_pair(const tally_conv *c, tally_conv_view *v);

/* If the outputs fill at most half of a register of `lanes` values, fuses adjacent
 * positions into one with a wider kernel and all their outputs.  Not for bf16 pairs. */
void tally_conv_fuse_positions(const tally_conv *c, size_t lanes, tally_conv_view *v);

/* The size of the frame in values, and its zeroing.  An image that needs no frame is
 * read in place. */
size_t tally_conv_padded_size(const tally_conv_view *v);
void tally_conv_clear_padding(const tally_conv_view *v, tally_real *frame);

/* Returns the image x as v reads it, copied into the frame if necessary. */
const tally_real *tally_conv_pad(const tally_conv_view *v, const tally_real *x,
                                 tally_real *frame);

/* Returns how many output rows from `line` on use the same runs, and *runs <- those
 * runs.  The other runs read only padding. */
size_t tally_conv_uniform_rows(const tally_conv_view *v, size_t line, tally_span *runs);

/* Size in values of the panels of `groups` groups. */
size_t tally_conv_panels(const tally_conv_view *v, size_t groups);

/* Packs the weights into zero-filled panels, and back.  w: out × channels / groups ×
 * taps. */
void tally_conv_pack(const tally_conv *c, const tally_conv_view *v, const tally_real *w,
                     tally_real *panels);
void tally_conv_unpack(const tally_conv *c, const tally_conv_view *v,
                       const tally_real *panels, tally_real *w);

#endif
