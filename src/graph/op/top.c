/* top.c — the maximum along one axis, which gets size 1.  The gradient goes to the
 * first maximum. */

#include "graph/op/axis.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    const size_t *axis = y->options;

    y->shape = y->x[0]->shape;
    if (*axis >= y->shape.count || (*axis == 0 && y->shape.set)) {
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "cannot take the maximum along axis %zu of this tensor",
                           *axis);
        return;
    }
    y->shape.size[*axis] = 1;
}

static void find_tops(const tally_call *c, size_t first, size_t end)
{
    const size_t *axis = c->options;
    tally_axis a = tally_around(&c->x[0]->shape, *axis);
    const tally_real *x = c->x[0]->at + first * a.length * a.inner;
    tally_real *y = c->y[0]->at + first * a.inner;

    for (size_t o = first; o < end; o++, x += a.length * a.inner)
        for (size_t i = 0; i < a.inner; i++)
            *y++ = x[tally_find_top(x + i, a) * a.inner + i];
}

static tally_status run(const tally_call *c)
{
    const size_t *axis = c->options;

    return tally_share_items(c, tally_around(&c->x[0]->shape, *axis).outer, find_tops);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_mul(g, dy[0], tally_apply(g, &tally_op_peak, y->options, 1, y->x));
}

const tally_operation tally_op_top = {
    .about = {.name = "top",
              .brief = "maximum along one axis",
              .options_size = sizeof(size_t)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
