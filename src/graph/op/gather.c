/* gather.c — rows of a table by index: y[i] = table[x[i]].
 *
 * x holds integers, such as tokens, and has no gradient.  The gradient of the table is
 * scatter.c, whose gradient is this operation. */

#include "graph/op/numbered.h"
#include "graph/op/rows.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    const tally_shape *x = &y->x[0]->shape, *table = &y->x[1]->shape;

    if (x->count == TALLY_SHAPE_MOST || table->count != 2 || table->set) {
        tally_graph_refuse_pair(g, "cannot index the rows of", x, table);
        return;
    }
    y->shape = *x;
    y->shape.size[y->shape.count++] = table->size[1];
}

static tally_status gather_rows(const void *call, size_t first, size_t end)
{
    const tally_call *c = call;
    const tally_values *x = c->x[0], *table = c->x[1];
    size_t rows = table->shape.size[0], width = table->shape.size[1], row;

    for (size_t i = first; i < end; i++) {
        TALLY_TRY(tally_row_index(x->at[i], rows, &row));
        memcpy(c->y[0]->at + i * width, table->at + row * width,
               width * sizeof *table->at);
    }
    return TALLY_OK;
}

static tally_status run(const tally_call *c)
{
    return tally_try_range(c->x[0]->count, tally_row_width(c->y[0]), gather_rows, c);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_scatter_options o = {y->x[1]->shape.size[0]};

    dx[1] = tally_apply(g, &tally_op_scatter, &o, 2, (tally_node *[]){y->x[0], dy[0]});
}

const tally_operation tally_op_gather = {
    .about = {.name = "gather", .brief = "rows of a table by index"},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
