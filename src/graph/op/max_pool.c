/* max_pool.c — max pooling in each channel.
 *
 *     y[i][c] = max over taps k of x[i + k][c]
 *
 * Zhou and Chellappa, Computation of optical flow using a neural network, 1988.
 * Padding is never the maximum, and a NaN always is.  With a fused ReLU the maximum
 * includes 0.  x: batch × height × width × channels.  y: batch × output height × output
 * width × channels. */

#include "graph/op/op.h"
#include "graph/op/pool.h"

#include <math.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_sliding *s = &((const tally_max_pool_options *)y->options)->sliding;

    (void)g;
    y->shape = tally_rows_like(
        &y->x[0]->shape, 3,
        (size_t[]){tally_sliding_out(s, 0), tally_sliding_out(s, 1), s->channels});
}

TALLY_INLINE tally_lanes find_largest(const tally_real *x, const tally_pool_window *p,
                                      size_t left, tally_lanes most)
{

    for (size_t k = 0; k < p->count[0]; k++)
        for (size_t l = 0; l < p->count[1]; l++) {
            const tally_real *at = x + k * p->step[0] + l * p->step[1];
            tally_lanes v = tally_lanes_load(at, left);

            most = tally_lanes_choose((v <= most) | (most != most), most, v);
        }
    return most;
}

TALLY_INLINE void pool(const tally_call *c, tally_pool_window p)
{
    const tally_max_pool_options *o = c->options;
    tally_real none = o->has_relu ? 0 : -(tally_real)INFINITY;
    tally_lanes least = none - (tally_lanes){0};

    for (size_t i = 0; i < p.channels; i += TALLY_LANES) {
        size_t left = tally_window_channels(&p, i);

        tally_lanes_store(find_largest(c->x[0]->at + p.x + i, &p, left, least),
                          c->y[0]->at + p.y + i, left);
    }
}

static void pool_images(const tally_call *c, size_t first, size_t end)
{
    const tally_max_pool_options *o = c->options;

    tally_each_window(&o->sliding, first, end, c, pool);
}

static tally_status run(const tally_call *c)
{
    return tally_share_items(c, c->x[0]->shape.size[0], pool_images);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_apply(g, &tally_op_max_pool_back, y->options, 3,
                        (tally_node *[]){y->x[0], y, dy[0]});
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_max_pool_options *o = y->options;
    tally_node *x = o->has_relu ? tally_relu(g, y->x[0]) : y->x[0];
    tally_node *seen = tally_window_over(g, x, &o->sliding, -(double)INFINITY);

    to[0] = tally_reshape(g, tally_top(g, seen, 3), y->shape);
}

const tally_operation tally_op_max_pool = {
    .about = {.name = "max_pool",
              .brief = "max pooling",
              .options_size = sizeof(tally_max_pool_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
};
