/* fold.c — the transpose of window.c (col2im): adds each window back into the image.
 *
 * x: batch × windows down × windows across × taps × channels.  y: batch × height ×
 * width × channels. */

#include "graph/op/op.h"
#include "graph/op/rows.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_sliding *s = y->options;

    (void)g;
    y->shape = tally_rows_like(&y->x[0]->shape, 3,
                               (size_t[]){s->in[0], s->in[1], s->channels});
}

static void fold_images(const tally_call *c, size_t first, size_t end)
{
    const tally_sliding *s = c->options;
    const size_t *x = c->x[0]->shape.size, pixels = s->in[0] * s->in[1] * s->channels;

    memset(c->y[0]->at + first * pixels, 0,
           (end - first) * pixels * sizeof *c->y[0]->at);
    tally_col2im(s, (tally_span){first * x[1], (end - first) * x[1]},
                 (tally_span){0, s->channels},
                 c->x[0]->at + first * x[1] * x[2] * x[3] * x[4], c->y[0]->at);
}

static tally_status run(const tally_call *c)
{
    return tally_share_items(c, c->x[0]->shape.size[0], fold_images);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_window_over(g, dy[0], y->options, 0);
}

const tally_operation tally_op_fold = {
    .about = {.name = "fold",
              .brief = "sums sliding windows back into images (col2im)",
              .options_size = sizeof(tally_sliding)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
