/* scatter.c — the transpose of gather.c: adds v[i] to row x[i] of y.
 *
 * y starts as zeros, or as an optional third operand: the other part of the gradient of
 * a tied embedding. */

#include "graph/op/numbered.h"
#include "graph/op/rows.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_scatter_options *o = y->options;
    const tally_shape *v = &y->x[1]->shape;

    (void)g;
    y->shape = tally_shape_of(2, (size_t[]){o->rows, v->size[v->count - 1]});
}

static void add(const tally_real *restrict v, size_t n, tally_real *restrict sum)
{
    for (size_t i = 0; i < n; i++)
        sum[i] += v[i];
}

static void initialize(const tally_call *c, size_t first, size_t end)
{
    const tally_scatter_options *o = c->options;
    tally_real *y = c->y[0]->at;

    if (!o->adds)
        memset(y + first, 0, (end - first) * sizeof *y);
    else if (y != c->x[2]->at)
        memcpy(y + first, c->x[2]->at + first, (end - first) * sizeof *y);
}

/* Threads take strips of columns, so that each sum keeps its order. */
enum { STRIP = 16 };

static tally_status add_strips(const void *call, size_t first, size_t end)
{
    const tally_call *c = call;
    const tally_values *x = c->x[0], *y = c->y[0];
    const size_t width = y->shape.size[1], column = first * STRIP;
    size_t row;

    for (size_t i = 0; i < x->count; i++) {
        TALLY_TRY(tally_row_index(x->at[i], y->shape.size[0], &row));
        add(c->x[1]->at + i * width + column, tally_min(end * STRIP, width) - column,
            y->at + row * width + column);
    }
    return TALLY_OK;
}

static tally_status run(const tally_call *c)
{
    TALLY_TRY(tally_share_values(c, initialize));
    return tally_try_range(tally_divide_up(c->y[0]->shape.size[1], STRIP),
                           STRIP * c->x[0]->count, add_strips, c);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[1] = tally_apply(g, &tally_op_gather, NULL, 2, (tally_node *[]){y->x[0], dy[0]});
    if (y->operands == 3) dx[2] = dy[0];
}

const tally_operation tally_op_scatter = {
    .about = {.name = "scatter",
              .brief = "sums of rows by index (gradient of gather)",
              .options_size = sizeof(tally_scatter_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(2)},
};
