/* fold.c — the transpose of window.c (col2im): adds each window back into the image.
 *
 * x: batch × windows down × windows across × taps × channels.  y: batch × height ×
 * width × channels. */

#include "graph/op/op.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_sliding *s = y->options;

    (void)g;
    y->shape = tally_rows_like(&y->x[0]->shape, 3,
                               (size_t[]){s->in[0], s->in[1], s->channels});
}

static tally_status run(const tally_call *c)
{
    const tally_sliding *s = c->options;
    const tally_shape *x = &c->x[0]->shape;

    memset(c->y[0]->at, 0, c->y[0]->count * sizeof *c->y[0]->at);
    tally_col2im(s, (tally_span){0, x->size[0] * x->size[1]},
                 (tally_span){0, s->channels}, c->x[0]->at, c->y[0]->at);
    return TALLY_OK;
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
