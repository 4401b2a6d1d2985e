/* affine.h — matrix multiplication, bias and optional GELU as one node. */

#ifndef TALLY_GRAPH_OP_AFFINE_H
#define TALLY_GRAPH_OP_AFFINE_H

#include "graph/graph.h"
#include "graph/op/frozen.h"
#include "graph/op/op.h"
#include "kernels/gemm/bf16.h"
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

/* Rows in a block.  The weights are packed anew for each, so large ones get large blocks;
 * with small ones it pays to keep a block's input and output in the cache. */
static inline size_t tally_affine_rows(size_t in, size_t out)
{
    size_t rows = ((size_t)1 << 23) / (in + out) / 64 * 64;
    size_t most = in * out > 1 << 17 ? 1024 : 512;

    return rows < 256 ? 256 : rows < most ? rows : most;
}

/* Returns n values as a matrix multiplication reads them: x itself, or in a bf16 graph
 * a rounded copy at `to`.  Rounding a block just before its use keeps it in the
 * cache. */
static inline const void *tally_affine_factor(const tally_call *c, const tally_real *x,
                                              size_t n, void *to)
{
    if (c->compute != TALLY_COMPUTE_BF16) return x;
    tally_bf16_round(x, n, to);
    return to;
}

/* to <- a b, for factors from tally_affine_factor. */
static inline tally_gemm tally_affine_gemm(const tally_call *c, tally_turn turn,
                                           tally_product p, const void *a,
                                           const void *b, tally_real *to)
{
    tally_gemm g = c->compute == TALLY_COMPUTE_BF16
                       ? tally_bf16_gemm_of(turn, p, a, b, to)
                       : tally_gemm_of(turn, p, a, b, to);

    g.int16 = c->compute == TALLY_COMPUTE_INT16;
    return g;
}

static inline void tally_affine_multiply(const tally_call *c, tally_turn turn,
                                         tally_product p, const void *a, const void *b,
                                         bool add, tally_real *to)
{
    tally_gemm g = tally_affine_gemm(c, turn, p, a, b, to);

    g.add = add;
    tally_gemm_share(&g);
}

/* The workspace of a call; each array starts on a cache line. */
typedef struct tally_affine_workspace {
    tally_real *w, *x, *dz, *factor; /* factor: dz in the input precision */
    size_t values;
} tally_affine_workspace;

/* Before the call has its workspace, or if it needs none, only `values` is set. */
static inline tally_affine_workspace tally_affine_workspace_of(const tally_call *c)
{
    const tally_affine_options *o = c->options;
    size_t out = c->x[1]->shape.size[0], in = c->x[1]->shape.size[1];
    size_t rows = tally_affine_rows(in, out), line = 16;
    size_t rounds = c->compute == TALLY_COMPUTE_BF16;

    if (in > 0 && rows > c->x[0]->count / in)
        rows = (c->x[0]->count / in + line - 1) / line * line;
    size_t x = rounds * (out * in + line - 1) / line * line,
           dz = x + rounds * rows * in;
    size_t factor = dz + o->has_gelu * rows * out,
           values = factor + rounds * rows * out;
    tally_real *w = c->room;

    if (!w) return (tally_affine_workspace){.values = values};
    return (tally_affine_workspace){w, w + x, w + dz, w + factor, values};
}

#endif
