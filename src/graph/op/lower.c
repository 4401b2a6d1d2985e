/* lower.c — the lower triangle of the matrices in the last two axes: a causal mask.
 *
 *     y[i][j] = x[i][j] where i - window < j <= i, else a fill value */

#include "graph/op/op.h"
#include "graph/op/rows.h"

#include <string.h>

static void mask_rows(const tally_call *c, size_t first, size_t end)
{
    const tally_lower_options *o = c->options;
    const tally_real fill = (tally_real)o->fill;
    const tally_shape *s = &c->x[0]->shape;
    size_t rows = s->size[s->count - 2], columns = s->size[s->count - 1];
    const tally_real *x = c->x[0]->at + first * columns;
    tally_real *y = c->y[0]->at + first * columns;

    for (size_t row = first; row < end; row++, x += columns, y += columns) {
        const size_t i = row % rows, kept = i < columns ? i + 1 : columns;

        memmove(y, x, kept * sizeof *y);
        for (size_t j = kept; j < columns; j++)
            y[j] = fill;
        for (size_t j = 0; o->window && j < kept && j + o->window <= i; j++)
            y[j] = fill;
    }
}

static tally_status run(const tally_call *c)
{
    return tally_share_rows(c, mask_rows);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_lower_options *o = y->options;

    dx[0] =
        tally_apply(g, &tally_op_lower, &(tally_lower_options){0, o->window}, 1, dy);
}

const tally_operation tally_op_lower = {
    .about = {.name = "lower",
              .brief = "lower triangle of a matrix (causal mask)",
              .options_size = sizeof(tally_lower_options)},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)},
};
