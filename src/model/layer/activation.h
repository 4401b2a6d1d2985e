/* activation.h — the functions of an activation layer's table.
 *
 * A file that includes this header defines activation_of. */

#ifndef TALLY_MODEL_LAYER_ACTIVATION_H
#define TALLY_MODEL_LAYER_ACTIVATION_H

#include "graph/graph.h"
#include "graph/op/op.h"
#include "kernels/vector/activation.h"
#include "model/layer/layer.h"

static tally_activation activation_of(const tally_layer *l);

static inline tally_node *activation_define(const tally_layer *l, tally_graph *g,
                                            tally_node *const *x, tally_node *const *w)
{
    const tally_activation a = activation_of(l);
    tally_node *y = tally_apply(g, &tally_op_activation, &a, 1, x);

    (void)w;
    return g->higher_order ? tally_definition(g, y) : y;
}

/* The kernels of that operation, for callers that run a layer without a graph. */

static inline void activation_forward(const tally_layer *l, const tally_real *w,
                                      const tally_real *x, size_t batch, tally_real *y)
{
    const tally_activation a = activation_of(l);

    (void)w;
    tally_activation_forward(&a, x, batch * l->in, y);
}

static inline void activation_backward(const tally_layer *l, const tally_real *w,
                                       const tally_real *x, const tally_real *y,
                                       const tally_real *dy, size_t batch,
                                       tally_real *dx, tally_real *g)
{
    const tally_activation a = activation_of(l);
    /* Callers may omit an array that the derivative does not need: leaky ReLU can use x
     * or y, and the step function uses neither. */
    const tally_real *saved = y && tally_activation_saves_output(&a) ? y : x;

    (void)w, (void)g;
    if (dx) tally_activation_backward(&a, saved ? saved : dy, dy, batch * l->in, dx);
}

#define ACTIVATION_FUNCTIONS                                                           \
    .shape = tally_layer_keep_shape, .forward = activation_forward,                    \
    .backward = activation_backward, .define = activation_define

#endif
