/* window.c — the sliding windows of images (im2col).
 *
 *     y[i][k][c] = x[i stride + k dilation - pad][c], or a fill value in the padding
 *
 * x: batch × height × width × channels.  y: batch × windows down × windows across ×
 * taps × channels. */

#include "graph/op/op.h"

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

static tally_status run(const tally_call *c)
{
    const tally_window_options *o = c->options;
    const tally_shape *y = &c->y[0]->shape;

    tally_im2col(&o->sliding, (tally_span){0, y->size[0] * y->size[1]},
                 (tally_span){0, o->sliding.channels}, (tally_real)o->fill, c->x[0]->at,
                 c->y[0]->at);
    return TALLY_OK;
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
