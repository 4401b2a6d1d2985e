/* frozen.c — the values of a frozen tensor as tally_real.
 *
 * It runs for small tensors such as biases, gains and convolution kernels.  Matrix
 * multiplications and embeddings read the stored values instead: frozen_matmul.c and
 * frozen_gather.c. */

#include "graph/op/frozen.h"

#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    (void)g;
    y->shape = ((const tally_frozen *)y->options)->shape;
}

static void read_values(const tally_call *c, size_t first, size_t end)
{
    tally_frozen_read(c->options, first, end - first, c->y[0]->at + first);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, read_values);
}

const tally_operation tally_op_frozen = {
    .about = {.name = "frozen",
              .brief = "a tensor that is not trained",
              .options_size = sizeof(tally_frozen)},
    .shape = shape,
    .run = run,
    .is_flat = true,
};
