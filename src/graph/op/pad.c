/* pad.c — pads x with zeros along one axis to length `count`; x starts at `first`. */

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
        part->first + x->size[part->axis] > part->count)
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "cannot pad to length %zu: the values do not fit from index "
                           "%zu on",
                           part->count, part->first);
    else
        y->shape.size[part->axis] = part->count;
}

static void pad_rows(const tally_call *c, size_t first, size_t end)
{
    const tally_axis_range *part = c->options;
    tally_axis a = tally_around(&c->x[0]->shape, part->axis);
    size_t values = a.length * a.inner, whole = part->count * a.inner;
    tally_real *y = c->y[0]->at;

    memset(y + first * whole, 0, (end - first) * whole * sizeof *y);
    for (size_t o = first; o < end; o++)
        memcpy(y + o * whole + part->first * a.inner, c->x[0]->at + o * values,
               values * sizeof *y);
}

static tally_status run(const tally_call *c)
{
    const tally_axis_range *part = c->options;

    return tally_share_items(c, tally_around(&c->x[0]->shape, part->axis).outer,
                             pad_rows);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_axis_range *part = y->options;

    dx[0] =
        tally_slice(g, dy[0], part->axis, part->first, y->x[0]->shape.size[part->axis]);
}

const tally_operation tally_op_pad = {
    .about = {.name = "pad",
              .brief = "zero padding along one axis",
              .options_size = sizeof(tally_axis_range)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
