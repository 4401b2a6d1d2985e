/* lowered.c — convolution with many channels as a matrix multiplication.
 *
 *     y = P W^T,   dx = fold(dy W),   dw = dy^T P          P: the patches of x, one per row
 *
 * Chellapilla, Puri and Simard, High Performance Convolutional Neural Networks for Document
 * Processing, 2006.  For a 1 x 1 kernel of stride 1, P is x itself.  Otherwise the workspace has W
 * with its channels last, and P of a few images at a time. */

#include "kernels/conv/lowered.h"

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/ranges.h"

#include <string.h>

enum { MIN_CHANNELS = 64, MIN_FAN_IN = 512, PATCH_VALUES = 1 << 22 };

static size_t count_taps(const tally_conv *c)
{
    return c->x.size[0] * c->x.size[1];
}

static size_t count_positions(const tally_conv *c)
{
    return tally_sliding_out(&c->x, 0) * tally_sliding_out(&c->x, 1);
}

static size_t count_in(const tally_conv *c)
{
    return c->x.in[0] * c->x.in[1] * c->x.channels;
}

static bool is_pointwise(const tally_conv *c)
{
    return count_taps(c) == 1 && c->x.stride[0] * c->x.stride[1] == 1 &&
           c->x.pad[0] + c->x.pad[1] == 0;
}

static size_t images_at_once(const tally_conv *c)
{
    return tally_max(PATCH_VALUES / (count_positions(c) * tally_conv_fan_in(c)), 1);
}

static size_t workspace(const tally_conv *c)
{
    const size_t fan_in = tally_conv_fan_in(c);

    if (c->groups > 1 || c->out < MIN_CHANNELS ||
        fan_in < (count_taps(c) == 1 ? MIN_CHANNELS : MIN_FAN_IN) ||
        count_positions(c) * fan_in > 4 * (size_t)PATCH_VALUES)
        return 0;
    return is_pointwise(c) ? 1
                           : (c->out + images_at_once(c) * count_positions(c)) * fan_in;
}

/* ---- copies ---- */

typedef struct copy {
    const tally_conv *c;
    const tally_real *from;
    tally_real *to;
    size_t rows, columns; /* of each matrix that is transposed */
} copy;

static void transpose_kernels(const void *context, size_t first, size_t end)
{
    const copy *k = context;
    const size_t n = k->rows * k->columns;

    for (size_t o = first; o < end; o++)
        for (size_t i = 0; i < k->rows; i++)
            for (size_t j = 0; j < k->columns; j++)
                k->to[o * n + j * k->rows + i] = k->from[o * n + i * k->columns + j];
}

/* Returns W, which is w itself if a kernel has one tap. */
static const tally_real *channels_last(const tally_conv *c, const tally_real *w,
                                       tally_real *to)
{
    if (count_taps(c) == 1) return w;
    tally_share_range(c->out, tally_conv_fan_in(c), transpose_kernels,
                      &(copy){c, w, to, c->x.channels, count_taps(c)});
    return to;
}

static void copy_lines(const void *context, size_t first, size_t end)
{
    const copy *k = context;

    tally_im2col(&k->c->x, (tally_span){first, end - first},
                 (tally_span){0, k->c->x.channels}, 0, k->from,
                 k->to +
                     first * tally_sliding_out(&k->c->x, 1) * tally_conv_fan_in(k->c));
}

static const tally_real *patches_of(const tally_conv *c, size_t count,
                                    const tally_real *x, tally_real *to)
{
    if (is_pointwise(c)) return x;
    tally_share_range(count * tally_sliding_out(&c->x, 0),
                      tally_sliding_out(&c->x, 1) * tally_conv_fan_in(c), copy_lines,
                      &(copy){c, x, to});
    return to;
}

static void fold_images(const void *context, size_t first, size_t end)
{
    const copy *k = context;
    const tally_conv *c = k->c;

    for (size_t i = first; i < end; i++) {
        memset(k->to + i * count_in(c), 0, count_in(c) * sizeof *k->to);
        tally_col2im(&c->x, (tally_span){0, tally_sliding_out(&c->x, 0)},
                     (tally_span){0, c->x.channels},
                     k->from + i * count_positions(c) * tally_conv_fan_in(c),
                     k->to + i * count_in(c));
    }
}

/* ---- the three multiplications ---- */

/* The images per block, chosen so that the blocks are as equal as possible. */
static size_t block_of(const tally_conv *c, size_t count)
{
    if (is_pointwise(c) || count == 0) return count;
    return tally_divide_up(count, tally_divide_up(count, images_at_once(c)));
}

static tally_real *patch_workspace(const tally_conv *c, tally_conv_batch b)
{
    return is_pointwise(c) ? NULL : b.workspace + c->out * tally_conv_fan_in(c);
}

static void forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *w, const tally_real *bias, tally_real *y)
{
    const size_t block = block_of(c, b.count), positions = count_positions(c);

    w = channels_last(c, w, b.workspace);
    for (size_t i = 0; i < b.count; i += block) {
        const size_t n = tally_min(b.count - i, block);
        tally_gemm g = tally_gemm_of(
            TALLY_NT, (tally_product){n * positions, c->out, tally_conv_fan_in(c)},
            patches_of(c, n, x + i * count_in(c), patch_workspace(c, b)), w,
            y + i * positions * c->out);

        g.bias = bias;
        g.int16 = b.form == TALLY_CONV_INT16;
        tally_gemm_share(&g);
    }
}

static void data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                 const tally_real *dy, tally_real *dx)
{
    const size_t block = block_of(c, b.count), positions = count_positions(c),
                 fan_in = tally_conv_fan_in(c);
    tally_real *patches = patch_workspace(c, b);

    w = channels_last(c, w, b.workspace);
    for (size_t i = 0; i < b.count; i += block) {
        const size_t n = tally_min(b.count - i, block);

        tally_gemm_in(b.form == TALLY_CONV_INT16, TALLY_NN,
                      (tally_product){n * positions, fan_in, c->out},
                      dy + i * positions * c->out, w, false, patches ? patches : dx);
        if (patches)
            tally_share_range(n, positions * fan_in, fold_images,
                              &(copy){c, patches, dx + i * count_in(c)});
    }
}

static void weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *dy, tally_real *dw)
{
    const size_t block = block_of(c, b.count), positions = count_positions(c),
                 fan_in = tally_conv_fan_in(c);
    tally_real *sum = count_taps(c) == 1 ? dw : b.workspace;

    if (b.count == 0) memset(sum, 0, c->out * fan_in * sizeof *sum);
    for (size_t i = 0; i < b.count; i += block) {
        const size_t n = tally_min(b.count - i, block);

        tally_gemm_in(
            b.form == TALLY_CONV_INT16, TALLY_TN,
            (tally_product){c->out, fan_in, n * positions}, dy + i * positions * c->out,
            patches_of(c, n, x + i * count_in(c), patch_workspace(c, b)), i > 0, sum);
    }
    if (sum != dw)
        tally_share_range(c->out, fan_in, transpose_kernels,
                          &(copy){c, sum, dw, count_taps(c), c->x.channels});
}

const tally_conv_method tally_conv_lowered = {workspace, forward, data, weights};
