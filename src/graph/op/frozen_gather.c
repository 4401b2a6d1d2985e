/* frozen_gather.c — rows of a frozen table by index: y[i] = table[x[i]].
 *
 * Only those rows are converted from the type that the table is stored in. */

#include "graph/op/frozen.h"
#include "graph/op/numbered.h"
#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_frozen *table = y->options;

    (void)g;
    y->shape = y->x[0]->shape;
    y->shape.size[y->shape.count++] = table->shape.size[1];
}

static tally_status gather_rows(const void *call, size_t first, size_t end)
{
    const tally_call *c = call;
    const tally_frozen *table = c->options;
    size_t width = table->shape.size[1], row;

    for (size_t i = first; i < end; i++) {
        TALLY_TRY(tally_row_index(c->x[0]->at[i], table->shape.size[0], &row));
        tally_frozen_read(table, row * width, width, c->y[0]->at + i * width);
    }
    return TALLY_OK;
}

static tally_status run(const tally_call *c)
{
    return tally_try_range(c->x[0]->count, tally_row_width(c->y[0]), gather_rows, c);
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    tally_node *x[] = {y->x[0], tally_apply(g, &tally_op_frozen, y->options, 0, NULL)};

    to[0] = tally_apply(g, &tally_op_gather, NULL, 2, x);
}

const tally_operation tally_op_frozen_gather = {
    .about = {.name = "frozen_gather",
              .brief = "rows of a frozen table by index",
              .options_size = sizeof(tally_frozen)},
    .shape = shape,
    .run = run,
    .define = define,
    .is_flat = true,
};
