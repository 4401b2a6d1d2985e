/* peak.c — 1 at the first maximum of x along one axis, else 0. */

#include "graph/op/axis.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

#include <string.h>

static void mark_tops(const tally_call *c, size_t first, size_t end)
{
    const size_t *axis = c->options;
    tally_axis a = tally_around(&c->x[0]->shape, *axis);
    const tally_real *x = c->x[0]->at + first * a.length * a.inner;
    tally_real *y = c->y[0]->at + first * a.length * a.inner;

    memset(y, 0, (end - first) * a.length * a.inner * sizeof *y);
    for (size_t o = first; o < end;
         o++, x += a.length * a.inner, y += a.length * a.inner)
        for (size_t i = 0; i < a.inner; i++)
            y[tally_find_top(x + i, a) * a.inner + i] = 1;
}

static tally_status run(const tally_call *c)
{
    const size_t *axis = c->options;

    return tally_share_items(c, tally_around(&c->x[0]->shape, *axis).outer, mark_tops);
}

const tally_operation tally_op_peak = {
    .about = {.name = "peak",
              .brief = "one-hot position of the maximum along one axis",
              .options_size = sizeof(size_t)},
    .run = run,
    .is_flat = true,
};
