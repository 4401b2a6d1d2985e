/* avg_pool.c — average pooling in each channel, and its transpose.
 *
 *     y[i][c] = (sum over taps k of x[i + k][c]) / n[i]
 *     dx[i + k][c] = sum of dy[i][c] / n[i]
 *
 * LeCun et al., Gradient-Based Learning Applied to Document Recognition, 1998.  n
 * counts all taps of the window, or only those inside the image.  x: batch × height ×
 * width × channels.  y: batch × output height × output width × channels. */

#include "graph/op/op.h"
#include "graph/op/pool.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_avg_pool_options *o = y->options;
    const tally_sliding *s = &o->sliding;
    size_t out[] = {tally_sliding_out(s, 0), tally_sliding_out(s, 1), s->channels};

    (void)g;
    y->shape = tally_rows_like(
        &y->x[0]->shape, 3,
        o->transposed ? (size_t[]){s->in[0], s->in[1], s->channels} : out);
}

/* 1 / n */
static inline tally_real share_of(const tally_call *c, const tally_pool_window *p)
{
    const tally_avg_pool_options *o = c->options;
    size_t all = o->sliding.size[0] * o->sliding.size[1];
    size_t seen = p->count[0] * p->count[1];

    return 1 / (tally_real)(o->inside && seen > 0 ? seen : all);
}

static inline tally_lanes sum_up(const tally_real *x, const tally_pool_window *p,
                                 size_t left)
{
    tally_lanes sum = {0};

    for (size_t k = 0; k < p->count[0]; k++)
        for (size_t l = 0; l < p->count[1]; l++)
            sum += tally_lanes_load(x + k * p->step[0] + l * p->step[1], left);
    return sum;
}

TALLY_INLINE void average(const tally_call *c, tally_pool_window p)
{
    tally_real share = share_of(c, &p);

    for (size_t i = 0; i < p.channels; i += TALLY_LANES)
        tally_lanes_store(sum_up(c->x[0]->at + p.x + i, &p, p.channels - i) * share,
                          c->y[0]->at + p.y + i, p.channels - i);
}

static inline void spread_out(tally_lanes part, const tally_pool_window *p, size_t left,
                              tally_real *dx)
{
    for (size_t k = 0; k < p->count[0]; k++)
        for (size_t l = 0; l < p->count[1]; l++) {
            tally_real *at = dx + k * p->step[0] + l * p->step[1];

            tally_lanes_store(tally_lanes_load(at, left) + part, at, left);
        }
}

TALLY_INLINE void hand_back(const tally_call *c, tally_pool_window p)
{
    tally_real share = share_of(c, &p);

    for (size_t i = 0; i < p.channels; i += TALLY_LANES)
        spread_out(tally_lanes_load(c->x[0]->at + p.y + i, p.channels - i) * share, &p,
                   p.channels - i, c->y[0]->at + p.x + i);
}

static void pool_images(const tally_call *c, size_t first, size_t end)
{
    const tally_avg_pool_options *o = c->options;

    if (!o->transposed) {
        tally_each_window(&o->sliding, first, end, c, average);
        return;
    }
    tally_clear_images(c, first, end);
    tally_each_window(&o->sliding, first, end, c, hand_back);
}

static tally_status run(const tally_call *c)
{
    return tally_share_items(c, c->x[0]->shape.size[0], pool_images);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_avg_pool_options o = *(const tally_avg_pool_options *)y->options;

    o.transposed = !o.transposed;
    dx[0] = tally_apply(g, &tally_op_avg_pool, &o, 1, dy);
}

/* 1 / n for each output position: height × width × 1 × 1, without a batch axis. */
static tally_node *define_share(tally_graph *g, const tally_avg_pool_options *o)
{
    tally_sliding s = o->sliding;
    tally_shape one = tally_shape_of(4, (size_t[]){1, s.in[0], s.in[1], 1});

    s.channels = 1;
    tally_node *ones = tally_spread(g, tally_constant(g, 1), one);
    return tally_power(
        g, tally_sum_over(g, tally_window_over(g, ones, &s, !o->inside), TALLY_SIZE(3)),
        -1);
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_avg_pool_options *o = y->options;
    const tally_sliding *s = &o->sliding;
    size_t taps = s->size[0] * s->size[1];
    tally_shape seen =
        tally_rows_like(&y->x[0]->shape, 4,
                        (size_t[]){tally_sliding_out(s, 0), tally_sliding_out(s, 1),
                                   taps, s->channels});
    tally_node *share = define_share(g, o), *x = y->x[0];

    if (o->transposed) {
        tally_shape lone = seen;

        lone.size[3] = 1;
        x = tally_mul(g, tally_reshape(g, x, lone), share);
        to[0] = tally_fold(g, tally_spread(g, x, seen), s);
    } else {
        x = tally_sum_over(g, tally_window_over(g, x, s, 0), TALLY_SIZE(3));
        to[0] = tally_reshape(g, tally_mul(g, x, share), y->shape);
    }
}

const tally_operation tally_op_avg_pool = {
    .about = {.name = "avg_pool",
              .brief = "average pooling, or its transpose",
              .options_size = sizeof(tally_avg_pool_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
};
