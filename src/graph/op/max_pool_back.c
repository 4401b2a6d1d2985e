/* max_pool_back.c — the gradient of max_pool.c: dy goes to the maximum of each window.
 *
 *     dx[i + k][c] = sum of dy[i][c] where x[i + k][c] is y[i][c], the first of equals
 *
 * With a fused ReLU, values that are not positive get no gradient.
 *
 * Operands: x, y, dy. */

#include "graph/op/op.h"
#include "graph/op/pool.h"

/* One block of channels, from x on.  dx is written if windows do not overlap, and
 * accumulated otherwise. */
TALLY_INLINE void scatter_gradient(const tally_real *x, const tally_pool_window *p,
                                   bool alone, tally_lanes most, tally_lanes due,
                                   size_t left, tally_real *dx)
{
    const tally_lanes none = {0};

    for (size_t k = 0; k < p->count[0]; k++)
        for (size_t l = 0; l < p->count[1]; l++) {
            size_t at = k * p->step[0] + l * p->step[1];
            tally_lanes v = tally_lanes_load(x + at, left);
            tally_lanes_mask is_it = (v == most) | (v != v);
            tally_lanes paid = tally_lanes_choose(is_it, due, none);

            due = tally_lanes_choose(is_it, none, due);
            if (!alone) paid += tally_lanes_load(dx + at, left);
            tally_lanes_store(paid, dx + at, left);
        }
}

TALLY_INLINE void hand_back(const tally_call *c, const tally_pool_window *p, bool alone)
{
    const tally_max_pool_options *o = c->options;

    for (size_t i = 0; i < p->channels; i += TALLY_LANES) {
        size_t left = tally_window_channels(p, i);
        tally_lanes most = tally_lanes_load(c->x[1]->at + p->y + i, left);
        tally_lanes due = tally_lanes_load(c->x[2]->at + p->y + i, left);

        if (o->has_relu) due = tally_lanes_choose(most > 0, due, (tally_lanes){0});
        scatter_gradient(c->x[0]->at + p->x + i, p, alone, most, due, left,
                         c->y[0]->at + p->x + i);
    }
}

TALLY_INLINE void write_back(const tally_call *c, tally_pool_window p)
{
    hand_back(c, &p, true);
}

TALLY_INLINE void add_back(const tally_call *c, tally_pool_window p)
{
    hand_back(c, &p, false);
}

static void pool_images(const tally_call *c, size_t first, size_t end)
{
    const tally_sliding *s = &((const tally_max_pool_options *)c->options)->sliding;

    if (tally_sliding_tiles(s)) {
        tally_each_window(s, first, end, c, write_back);
    } else {
        tally_clear_images(c, first, end);
        tally_each_window(s, first, end, c, add_back);
    }
}

static tally_status run(const tally_call *c)
{
    return tally_share_items(c, c->x[0]->shape.size[0], pool_images);
}

/* The derivative of the definition of y. */
static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *y = tally_apply(g, &tally_op_max_pool, dx->options, 1, dx->x), *defined;

    tally_op_max_pool.define(g, y, &defined);
    tally_gradient(g, defined, dx->x[2], 1, dx->x, to);
}

const tally_operation tally_op_max_pool_back = {
    .about = {.name = "max_pool_back",
              .brief = "gradient of max_pool",
              .options_size = sizeof(tally_max_pool_options)},
    .run = run,
    .define = define,
};
