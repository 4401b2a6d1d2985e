/* conv_view.h — who sees what in a convolution, said in the way of kernels/conv/direct.h. */

#ifndef TALLY_KERNELS_CONV_CONV_VIEW_H
#define TALLY_KERNELS_CONV_CONV_VIEW_H

#include "kernels/conv/conv.h"
#include "kernels/conv/direct.h"

/* Taps of the window along one axis, from `first` on and `next` apart, by arithmetic that
 * wraps: they are in the order in which they see the picture. */
typedef struct tally_conv_taps {
    size_t count, first, next;
} tally_conv_taps;

/* Pictures are seen in a frame of zeros: at[i] lines or columns come before them. */
typedef struct tally_conv_view {
    tally_conv_mode form; /* of frames and panels; pairs are of neighbouring channels */
    size_t in[2], at[2], frame[2], channels;
    size_t x, y; /* where the first place reads in the frame, and where it writes */
    size_t top, move,
        reach;          /* lines: what it reads first, the next place, the next run */
    tally_direct loops; /* of one group */
    tally_conv_taps taps[2];
    size_t reads, read, write; /* weights of one tap: how many are read; steps in w */
    size_t fused;              /* neighbouring places that the loops take as one */
} tally_conv_view;

/* How y sees x; and how the pixels first[], first[] + stride, ... of x see dy, in the
 * same frame whatever `first` is. */
tally_conv_view tally_conv_view_x(const tally_conv *c);
tally_conv_view tally_conv_view_dy(const tally_conv *c, const size_t first[2]);

/* From now on v sees pairs, and its loops count words; false: channels have no pairs. */
bool tally_conv_pair(const tally_conv *c, tally_conv_view *v);

/* Where outputs fill no more than half of a register of `lanes` values, v takes neighbouring
 * places as one from now on, with a wider window and the outputs of all.  Not of pairs. */
void tally_conv_fuse_positions(const tally_conv *c, size_t lanes, tally_conv_view *v);

/* Empties the frame, which has room for framed values; without one pictures are seen where
 * they are. */
size_t tally_conv_padded_size(const tally_conv_view *v);
void tally_conv_clear_padding(const tally_conv_view *v, tally_real *frame);

/* The picture at x as v sees it: in its frame. */
const tally_real *tally_conv_pad(const tally_conv_view *v, const tally_real *x,
                                 tally_real *frame);

/* Lines of places from `line` on that see the same lines of the picture, and through
 * which runs: through the others they see zeros. */
size_t tally_conv_uniform_rows(const tally_conv_view *v, size_t line, tally_span *runs);

/* Values of all groups' panels; of one group, where count is 1. */
size_t tally_conv_panels(const tally_conv_view *v, size_t groups);

/* All weights into panels, whose rest is 0, and back.  w: out × channels / groups × taps.
 */
void tally_conv_pack(const tally_conv *c, const tally_conv_view *v, const tally_real *w,
                     tally_real *panels);
void tally_conv_unpack(const tally_conv *c, const tally_conv_view *v,
                       const tally_real *panels, tally_real *w);

#endif
