/* low_rank.h — what the operations of adapters share: low_rank.c, lora.c and lora_back.c. */

#ifndef TALLY_GRAPH_OP_LOW_RANK_H
#define TALLY_GRAPH_OP_LOW_RANK_H

#include "graph/op/frozen.h"
#include "graph/op/thin.h"
#include "kernels/vector/transpose.h"

static inline size_t tally_last_size(const tally_shape *s)
{
    return s->size[s->count - 1];
}

static inline tally_node *tally_low_rank_multiply(tally_graph *g,
                                                  tally_matmul_form form, tally_node *a,
                                                  tally_node *b)
{
    return tally_apply(g, &tally_op_low_rank, &(tally_low_rank_options){form}, 2,
                       (tally_node *[]){a, b});
}

/* Otherwise a BLAS is faster than thin.h. */
static inline bool tally_is_thin(size_t rank, size_t tokens)
{
    return rank <= TALLY_MAX_THIN_RANK && tokens >= 16;
}

/* to <- the transpose of x, which is rows × columns; or to + that. */
static inline void tally_transpose_factor(const tally_real *x, size_t rows,
                                          size_t columns, bool add, tally_real *to)
{
#ifndef TALLY_DOUBLE
    if (!add && rows % 8 == 0 && columns % 8 == 0) {
        for (size_t i = 0; i < rows; i += 8)
            for (size_t k = 0; k < columns; k += 8)
                tally_transpose_8x8(x + i * columns + k, columns, to + k * rows + i,
                                    rows);
        return;
    }
#endif
    for (size_t i = 0; i < rows; i++)
        for (size_t k = 0; k < columns; k++)
            to[k * rows + i] = x[i * columns + k] + (add ? to[k * rows + i] : 0);
}

/* y <- a^T b, as the multiplication whose large factor is a sequence of rows.  That of a large
 * a has the transpose of y as its result, at `workspace`. */
static inline tally_thin tally_thin_over_tokens(tally_product p, const tally_real *a,
                                                const tally_real *b, tally_real *y,
                                                tally_real *workspace)
{
    if (p.rows <= p.columns)
        return (tally_thin){p, a, b, y, 1, p.rows, p.columns, p.columns};
    return (tally_thin){
        {p.columns, p.rows, p.inner},
        b, a, workspace, 1, p.columns, p.rows, p.rows
    };
}

static inline bool tally_is_cheap(const tally_node *x)
{
    return tally_node_is(x, &tally_op_rms_norm) ||
           tally_node_is(x, &tally_op_layer_norm) ||
           tally_node_is(x, &tally_op_swiglu) || tally_node_is(x, &tally_op_mask);
}

/* An adapter's input is often kept for the gradient of A alone, and is one pass over values
 * that are kept anyway.  It is then computed again, after `gate`: the planner schedules that
 * extra operand first.  In a Llama block this saves a third of the activations. */
static inline tally_node *tally_recomputed(tally_graph *g, tally_node *x,
                                           tally_node *gate)
{
    tally_node like = *x;

    if (g->higher_order || !tally_is_cheap(x)) return x;
    if (tally_node_is(x, &tally_op_mask))
        like.x[0] = tally_recomputed(g, x->x[0], gate);
    like.x[like.operands++] = gate;
    return tally_node_copy(g, x, like.operands, like.x);
}

#endif
