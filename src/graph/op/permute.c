/* permute.c — permutes axes: axis i of y is axis order[i] of x. */

#include "graph/op/op.h"
#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_order *order = y->options;
    const tally_shape *x = &y->x[0]->shape;
    unsigned seen = 0;

    y->shape = *x;
    for (size_t i = 0; i < x->count; i++) {
        seen |= TALLY_SIZE(order->at[i]);
        if (order->at[i] < x->count) y->shape.size[i] = x->size[order->at[i]];
    }
    if (seen != TALLY_SIZE(x->count) - 1 || (x->set && order->at[0] != 0))
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "a permutation of %zu axes must name each axis once, and "
                           "the batch axis first",
                           x->count);
}

static void copy_values(const tally_call *c, size_t first, size_t end)
{
    const tally_order *order = c->options;
    const tally_shape *s = &c->y[0]->shape;
    size_t step[TALLY_SHAPE_MOST] = {0}, at[TALLY_SHAPE_MOST] = {0};
    const tally_real *x = c->x[0]->at;

    for (size_t i = 0; i < s->count; i++) {
        step[i] = 1;
        for (size_t k = order->at[i] + 1; k < s->count; k++)
            step[i] *= c->x[0]->shape.size[k];
    }
    for (size_t i = s->count, rest = first; i-- > 0; rest /= s->size[i]) {
        at[i] = rest % s->size[i];
        x += at[i] * step[i];
    }
    for (size_t n = first; n < end; n++) {
        c->y[0]->at[n] = *x;
        for (size_t i = s->count; i-- > 0;) {
            x += step[i];
            if (++at[i] < s->size[i]) break;
            x -= step[i] * at[i];
            at[i] = 0;
        }
    }
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, copy_values);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_order *order = y->options;
    tally_order back = {{0}};

    for (size_t i = 0; i < y->shape.count; i++)
        back.at[order->at[i]] = i;
    dx[0] = tally_permute(g, dy[0], back.at);
}

const tally_operation tally_op_permute = {
    .about = {.name = "permute",
              .brief = "permutation of axes",
              .options_size = sizeof(tally_order)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
