/* im2col.h — the sliding window that convolution and pooling share.
 *
 * An image is height × width × channels, channels last, and images are contiguous.  The
 * output of n images has n out(0) rows of out(1) positions. */

#ifndef TALLY_KERNELS_CONV_IM2COL_H
#define TALLY_KERNELS_CONV_IM2COL_H

#include "tally/layout.h"

/* In arrays of two, the vertical axis comes first.  All members have one type, so
 * memcmp compares two. */
typedef struct tally_sliding {
    size_t in[2]; /* height and width of an image */
    size_t channels;
    size_t size[2], stride[2], pad[2], dilation[2];
} tally_sliding;

/* Output size along an axis; 0 if the window is larger than the padded image. */
size_t tally_sliding_out(const tally_sliding *s, int axis);

/* The taps [first, first + count) along an axis that lie inside the image at position
 * `at`.  Tap k reads row or column *origin + k dilation, in wrapping arithmetic. */
static inline tally_span tally_sliding_taps(const tally_sliding *s, int axis, size_t at,
                                            size_t *origin)
{
    size_t pad = s->pad[axis], step = s->dilation[axis], size = s->size[axis];
    size_t start = at * s->stride[axis], inside = s->in[axis] + pad;

    *origin = start - pad;
    if (start >= pad && start + (size - 1) * step < inside)
        return (tally_span){0, size};
    size_t first = start < pad ? (pad - start + step - 1) / step : 0;
    size_t end = inside > start ? (inside - start + step - 1) / step : 0;

    if (end > size) end = size;
    return (tally_span){first, first < end ? end - first : 0};
}

/* Row i of p <- the patch at position i: size[0] × size[1] × count values of the
 * channels [first, first + count), with `beyond` for padding.
 *
 * x      starts at the first image
 * lines  output rows; only their part of x is read
 * p      lines out(1) × size[0] size[1] count */
void tally_im2col(const tally_sliding *s, tally_span lines, tally_span channels,
                  tally_real beyond, const tally_real *x, tally_real *p);

/* The transpose: adds each value of p to where tally_im2col reads it from. */
void tally_col2im(const tally_sliding *s, tally_span lines, tally_span channels,
                  const tally_real *p, tally_real *x);

#endif
