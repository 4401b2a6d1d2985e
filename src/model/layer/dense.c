/* dense.c — every output sees every input.
 *
 *     y = x W^T + b        x: batch × in,  W: out × in,  y: batch × out
 *     dW = dy^T x,  db = column sums of dy,  dx = dy W
 *
 * He et al., Delving Deep into Rectifiers, 2015, arXiv:1502.01852 (init=he); Glorot and
 * Bengio, Understanding the difficulty of training deep feedforward neural networks,
 * 2010 (init=glorot).
 * d = out (in + 1); 2 batch in out operations for each of the three products. */

#include "graph/op/dense.h"

#include "graph/graph.h"
#include "graph/op/frozen.h"
#include "graph/op/op.h"
#include "model/layer/init.h"
#include "model/layer/projection.h"

typedef struct dense {
    uint64_t out;
    int init;
} dense;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, dense, out, "1", "[1, 2147483647]",
                 "number of output features"),
    TALLY_OPTION(CHOICE, dense, init, "he", TALLY_INIT_WORDS, "weight initialization"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const dense *o = l->options;

    l->out = (size_t)o->out;
    l->tensor[0] = layout->count;
    l->tensor[1] = layout->count + 1;
    return tally_projection_add(l, layout, "", (size_t[]){l->out, l->in}, true);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const dense *o = l->options;

    tally_init_layer(l, (tally_init)o->init, seed, (tally_fans){l->in, l->out}, l->out,
                     w);
    return TALLY_OK;
}

static const tally_activation identity = {.kind = TALLY_ACTIVATION_IDENTITY};

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    tally_node *y =
        tally_apply(g, &tally_op_dense, &identity, 3,
                    (tally_node *[]){tally_layer_rows(l, g, x[0]), w[0], w[1]});
    bool rounds = g->round || g->compute == TALLY_COMPUTE_BF16;

    return g->higher_order || rounds || tally_is_frozen(g, w[0])
               ? tally_definition(g, y)
               : y;
}

/* The kernels of that operation, for callers that run a layer without a graph. */

static void forward(const tally_layer *l, const tally_real *w, const tally_real *x,
                    size_t batch, tally_real *y)
{
    const tally_real *weight = w + l->span.first;

    tally_dense_forward(false, (tally_product){batch, l->out, l->in}, x, weight,
                        weight + l->out * l->in, &identity, y);
    if (l->epilogue) l->epilogue->ops->forward(l->epilogue, w, y, batch, y);
}

static void backward(const tally_layer *l, const tally_real *w, const tally_real *x,
                     const tally_real *y, const tally_real *dy, size_t batch,
                     tally_real *dx, tally_real *g)
{
    const size_t first = l->span.first;

    (void)y;
    if (g)
        tally_dense_weight_gradient(false, (tally_product){batch, l->out, l->in}, x, dy,
                                    g + first, g + first + l->out * l->in);
    if (dx)
        tally_gemm_nn((tally_product){batch, l->in, l->out}, dy, w + first, false, dx);
}

const tally_layer_ops tally_layer_dense = {
    .about = {.name = "dense",
              .brief = "fully connected layer",
              .paper = "arXiv:1502.01852",
              .options = options,
              .options_size = sizeof(dense),
              .brings = "provides fully_connected"},
    .shape = shape,
    .init = init,
    .forward = forward,
    .backward = backward,
    .parted = true,
    .flops = tally_layer_dense_flops,
    .takes_epilogue = true,
    .define = define,
    .multiplies = true,
};
