/* frozen_matmul.c — multiplication of the last axis by a frozen matrix.
 *
 *     y = x W^T + c,   dx = dy W
 *     y = x W + c,     dx = dy W^T
 *
 * Operands: x, and optionally c.  W is part of the options, and is converted block by block
 * as it is multiplied.  It has no gradient, so the backward pass does not need x. */

#include "graph/op/frozen.h"
#include "kernels/vector/arrays.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_frozen_matmul_options *o = y->options;
    const tally_shape *x = &y->x[0]->shape, *w = &o->w.shape;
    const bool nt = o->form == TALLY_MATMUL_NT;

    if (x->count < 2 || x->size[x->count - 1] != w->size[nt]) {
        tally_graph_refuse_pair(g, "cannot be multiplied by", x, w);
        return;
    }
    y->shape = *x;
    y->shape.size[x->count - 1] = w->size[!nt];
}

static tally_status run(const tally_call *c)
{
    const tally_values *x = c->x[0], *y = c->y[0];
    const tally_frozen_matmul_options *o = c->options;

    if (o->adds && c->x[1]->at != y->at)
        tally_vector_copy(c->x[1]->at, y->count, y->at);
    tally_frozen_multiply(o, c->compute, x->count / x->shape.size[x->shape.count - 1],
                          x->at, c->room, y->at);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return c->compute == TALLY_COMPUTE_BF16 ? c->x[0]->count * sizeof(tally_real) : 0;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_frozen_matmul_options o = *(const tally_frozen_matmul_options *)y->options;

    o.form = o.form == TALLY_MATMUL_NT ? TALLY_MATMUL_NN : TALLY_MATMUL_NT;
    o.adds = 0;
    dx[0] = tally_apply(g, &tally_op_frozen_matmul, &o, 1, dy);
    dx[1] = dy[0];
}

const tally_operation tally_op_frozen_matmul = {
    .about = {.name = "frozen_matmul",
              .brief = "multiplication by a frozen matrix",
              .options_size = sizeof(tally_frozen_matmul_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .room = room,
    .over = {TALLY_SIZE(1)},
};
