/* one_hot.c — one-hot encoding of labels: batch × classes.  With one class the label is
 * a regression target, and y is that number.  Otherwise a negative label gives zeros. */

#include "graph/op/op.h"
#include "graph/op/rows.h"

#include <assert.h>
#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    const size_t *classes = y->options;

    (void)g;
    y->shape = tally_rows_like(&y->x[0]->shape, 1, classes);
}

static void write_rows(const tally_call *c, size_t first, size_t end)
{
    const size_t classes = *(const size_t *)c->options;
    const int32_t *class = c->x[0]->classes;
    tally_real *y = c->y[0]->at;

    memset(y + first * classes, 0, (end - first) * classes * sizeof *y);
    for (size_t i = first; i < end; i++) {
        if (classes == 1) {
            y[i] = (tally_real) class[i];
            continue;
        }
        if (class[i] < 0) continue;
        assert((size_t) class[i] < classes);
        y[i * classes + (size_t) class[i]] = 1;
    }
}

static tally_status run(const tally_call *c)
{
    return tally_share_items(c, c->x[0]->count, write_rows);
}

const tally_operation tally_op_one_hot = {
    .about = {.name = "one_hot",
              .brief = "one-hot encoding of labels",
              .options_size = sizeof(size_t)},
    .shape = shape,
    .run = run,
    .is_flat = true,
};
