/* window.c — the sliding windows of images (im2col).
 *
 *     y[i][k][c] = x[i stride + k dilation - pad][c], or a fill value in the padding
 *
 * x: batch × height × width × channels.  y: batch × windows down × windows across ×
 * taps × channels. */

#include "graph/op/op.h"
#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_window_options *o = y->options;
    const tally_sliding *s = &o->sliding;

    (void)g;
    y->shape =
        tally_rows_like(&y->x[0]->shape, 4,
                        (size_t[]){tally_sliding_out(s, 0), tally_sliding_out(s, 1),
                                   s->size[0] * s->size[1], s->channels});
}

static void copy_lines(const tally_call *c, size_t first, size_t end)
{
    const tally_window_options *o = c->options;
    const size_t *y = c->y[0]->shape.size;

    tally_im2col(&o->sliding, (tally_span){first, end - first},
                 (tally_span){0, o->sliding.channels}, (tally_real)o->fill, c->x[0]->at,
                 c->y[0]->at + first * y[2] * y[3] * y[4]);
}

static tally_status run(const tally_call *c)
{
    return tally_share_items(c, c->y[0]->shape.size[0] * c->y[0]->shape.size[1],
                             copy_lines);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_window_options *o = y->options;

    dx[0] = tally_fold(g, dy[0], &o->sliding);
}

const tally_operation tally_op_window = {
    .about = {.name = "window",
              .brief = "sliding windows of images (im2col)",
              .options_size = sizeof(tally_window_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
