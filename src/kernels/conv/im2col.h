/* im2col.h — a window that slides over pictures: what convolutions and poolings share.
 *
 * A picture is height × width × channels, channels last; pictures lie one after the
 * other.  An output line is what the window sees on its way from left to right, so that
 * n pictures have n out(0) lines of out(1) places. */

#ifndef TALLY_KERNELS_CONV_IM2COL_H
#define TALLY_KERNELS_CONV_IM2COL_H

#include "tally/layout.h"

/* Pairs are vertical first.  All of one type: two are equal when their bytes are. */
typedef struct tally_sliding {
    size_t in[2]; /* height and width of a picture */
    size_t channels;
    size_t size[2], stride[2], pad[2], dilation[2];
} tally_sliding;

/* Places of the window along an axis; 0: it is larger than the padded picture. */
size_t tally_sliding_out(const tally_sliding *s, int axis);

/* The window's taps [first, first + count) along an axis that see the picture when it
 * stands at place `at`; tap k sees row, or column, *origin + k dilation, by arithmetic
 * that wraps. */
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

/* What the window sees, place by place: row i of p holds size[0] × size[1] × count
 * values of the channels [first, first + count), and `beyond` where it sees none.
 *
 * x      pictures from the first on
 * lines  output lines; x is read for these alone
 * p      lines out(1) × size[0] size[1] count */
void tally_im2col(const tally_sliding *s, tally_span lines, tally_span channels,
                  tally_real beyond, const tally_real *x, tally_real *p);

/* The transpose: adds each value of p to where tally_im2col reads it from. */
void tally_col2im(const tally_sliding *s, tally_span lines, tally_span channels,
                  const tally_real *p, tally_real *x);

#endif
