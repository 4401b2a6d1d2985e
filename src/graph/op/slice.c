/* slice.c — a range of indices along one axis. */

#include "graph/op/axis.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_axis_range *part = y->options;
    const tally_shape *x = &y->x[0]->shape;

    y->shape = *x;
    if (part->axis >= x->count || (part->axis == 0 && x->set) ||
        part->first + part->count > x->size[part->axis])
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "slice [%zu, %zu) is out of range along axis %zu",
                           part->first, part->first + part->count, part->axis);
    else
        y->shape.size[part->axis] = part->count;
}

static void slice_rows(const tally_call *c, size_t first, size_t end)
{
    const tally_axis_range *part = c->options;
    tally_axis a = tally_around(&c->x[0]->shape, part->axis);
    const tally_real *x = c->x[0]->at + part->first * a.inner;
    size_t kept = part->count * a.inner;

    for (size_t o = first; o < end; o++)
        memcpy(c->y[0]->at + o * kept, x + o * a.length * a.inner, kept * sizeof *x);
}

static tally_status run(const tally_call *c)
{
    const tally_axis_range *part = c->options;

    return tally_share_items(c, tally_around(&c->x[0]->shape, part->axis).outer,
                             slice_rows);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_axis_range *part = y->options;

    dx[0] =
        tally_pad(g, dy[0], part->axis, part->first, y->x[0]->shape.size[part->axis]);
}

const tally_operation tally_op_slice = {
    .about = {.name = "slice",
              .brief = "slice along one axis",
              .options_size = sizeof(tally_axis_range)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
