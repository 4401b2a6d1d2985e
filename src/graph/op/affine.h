/* affine.h — matrix multiplication, bias and optional GELU as one node. */

#ifndef TALLY_GRAPH_OP_AFFINE_H
#define TALLY_GRAPH_OP_AFFINE_H

#include "graph/factor.h"
#include "graph/graph.h"
#include "graph/op/frozen.h"
#include "graph/op/op.h"
#include "kernels/vector/activation.h"

typedef struct tally_affine_options {
    size_t has_gelu; /* 1: GELU follows */
} tally_affine_options;

/* x w^T + b along the last axis.  x: ... × in.  w: out × in.  b: out. */
static inline tally_node *tally_affine(tally_graph *g, tally_node *x, tally_node *w,
                                       tally_node *b, bool has_gelu)
{
    static const tally_activation gelu = {.kind = TALLY_ACTIVATION_GELU};

    if (tally_is_frozen(g, w)) {
        tally_node *z = tally_add(g, tally_matmul_nt(g, x, w), b);

        return has_gelu ? tally_apply(g, &tally_op_activation, &gelu, 1, &z) : z;
    }
    return tally_multiplying(g, &tally_op_affine, &(tally_affine_options){has_gelu}, 3,
                             (tally_node *[]){x, w, b});
}

/* Rows in a block.  Each reads all the weights, so large ones get large blocks;
 * with small ones it pays to keep a block's input and output in the cache. */
static inline size_t tally_affine_rows(size_t in, size_t out)
{
    size_t rows = ((size_t)1 << 23) / (in + out) / 64 * 64;
    size_t most = in * out > 1 << 17 ? 1024 : 512;

    return rows < 256 ? 256 : rows < most ? rows : most;
}

/* The gradient of the bias is summed in groups of rows, which threads can share. */
enum { TALLY_AFFINE_GROUP = 16 };

/* The workspace of a call; each array starts on a cache line. */
typedef struct tally_affine_workspace {
    tally_real *w, *x, *dz, *factor; /* factor: dz in the input precision */
    tally_real *sums;                /* of the groups */
    size_t values;
} tally_affine_workspace;

/* turn: of the multiplication by w.  Before the call has its workspace, or if it needs none,
 * only `values` is set. */
static inline tally_affine_workspace tally_affine_workspace_of(const tally_call *c,
                                                               tally_turn turn)
{
    const tally_affine_options *o = c->options;
    size_t out = c->x[1]->shape.size[0], in = c->x[1]->shape.size[1];
    size_t rows = tally_affine_rows(in, out), line = 16;
    size_t rounds = c->compute == TALLY_COMPUTE_BF16;

    if (in > 0 && rows > c->x[0]->count / in)
        rows = (c->x[0]->count / in + line - 1) / line * line;
    size_t x = tally_factor_weights_bytes(c, 1, turn) / sizeof(tally_real);
    size_t dz = x + rounds * rows * in;
    size_t factor = dz + o->has_gelu * rows * out, sums = factor + rounds * rows * out;
    size_t values = sums + rows / TALLY_AFFINE_GROUP * out;
    tally_real *w = c->room;

    if (!w) return (tally_affine_workspace){.values = values};
    return (tally_affine_workspace){w, w + x, w + dz, w + factor, w + sums, values};
}

#endif
