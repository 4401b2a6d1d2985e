/* im2col.c — image patches as rows of a matrix, and the transpose.
 *
 *     p[i][k][c] = x[i stride + k dilation - pad][c]
 *
 * Chellapilla, Puri and Simard, High Performance Convolutional Neural Networks for
 * Document Processing, 2006.  Adjacent taps are copied at once. */

#include "kernels/conv/im2col.h"

#include <assert.h>
#include <string.h>

size_t tally_sliding_out(const tally_sliding *s, int axis)
{
    size_t reach = s->dilation[axis] * (s->size[axis] - 1) + 1;
    size_t padded = s->in[axis] + 2 * s->pad[axis];

    return padded < reach ? 0 : (padded - reach) / s->stride[axis] + 1;
}

/* One row of kernel taps at one position: `beyond` taps in the padding, `count` that
 * read x from `at` on, and `after` in the padding again. */
typedef struct tap_row {
    size_t beyond, count, after;
    size_t at;
} tap_row;

/* The vertical extent of the window for one output row. */
typedef struct row_window {
    const tally_sliding *s;
    tally_span down;
    size_t top; /* the input row of tap row 0, counted over all images */
} row_window;

static row_window window_of(const tally_sliding *s, size_t line, size_t height)
{
    size_t top;

    assert(height > 0); /* the output is not empty */
    tally_span down = tally_sliding_taps(s, 0, line % height, &top);

    return (row_window){s, down, line / height * s->in[0] + top};
}

static tap_row taps_of(const row_window *g, tally_span across, size_t left, size_t k)
{
    const tally_sliding *s = g->s;
    size_t y = g->top + k * s->dilation[0], x = left + across.first * s->dilation[1];

    if (k - g->down.first >= g->down.count || across.count == 0)
        return (tap_row){s->size[1], 0, 0, 0};
    return (tap_row){across.first, across.count,
                     s->size[1] - across.first - across.count,
                     (y * s->in[1] + x) * s->channels};
}

static tally_real *fill(tally_real value, size_t n, tally_real *p)
{
    for (size_t i = 0; i < n; i++)
        p[i] = value;
    return p + n;
}

/* `count` runs of n values that start `step` apart. */
static tally_real *copy(const tally_real *x, size_t count, size_t n, size_t step,
                        tally_real *p)
{
    if (n == step) {
        n *= count;
        count = 1;
    }
    for (size_t k = 0; k < count; k++)
        memcpy(p + k * n, x + k * step, n * sizeof *p);
    return p + count * n;
}

void tally_im2col(const tally_sliding *s, tally_span lines, tally_span channels,
                  tally_real beyond, const tally_real *x, tally_real *p)
{
    size_t height = tally_sliding_out(s, 0), width = tally_sliding_out(s, 1), left;
    size_t n = channels.count, step = s->dilation[1] * s->channels;

    for (size_t i = 0; i < lines.count * width; i++) {
        row_window g = window_of(s, lines.first + i / width, height);
        tally_span across = tally_sliding_taps(s, 1, i % width, &left);

        for (size_t k = 0; k < s->size[0]; k++) {
            tap_row v = taps_of(&g, across, left, k);

            p = fill(beyond, v.beyond * n, p);
            p = copy(x + v.at + channels.first, v.count, n, step, p);
            p = fill(beyond, v.after * n, p);
        }
    }
}

static void add(const tally_real *restrict p, size_t n, tally_real *restrict x)
{
    for (size_t i = 0; i < n; i++)
        x[i] += p[i];
}

void tally_col2im(const tally_sliding *s, tally_span lines, tally_span channels,
                  const tally_real *p, tally_real *x)
{
    size_t height = tally_sliding_out(s, 0), width = tally_sliding_out(s, 1), left;
    size_t n = channels.count, step = s->dilation[1] * s->channels;

    for (size_t i = 0; i < lines.count * width; i++) {
        row_window g = window_of(s, lines.first + i / width, height);
        tally_span across = tally_sliding_taps(s, 1, i % width, &left);

        for (size_t k = 0; k < s->size[0]; k++, p += s->size[1] * n) {
            tap_row v = taps_of(&g, across, left, k);
            tally_real *to = x + v.at + channels.first;

            for (size_t j = 0; j < v.count; j++)
                add(p + (v.beyond + j) * n, n, to + j * step);
        }
    }
}
