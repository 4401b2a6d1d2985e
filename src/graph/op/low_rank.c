/* low_rank.c — the matrix multiplications of an adapter, in which one size is its rank.
 *
 *     y = a b^T + c,   y = a b + c       along the last axis of a
 *     y = a^T b                          summed over all other axes
 *
 * Operands: a, b, and optionally c.  The forms are closed under differentiation.  They
 * are limited by memory, not by arithmetic, so they compute in tally_real; only a rank of
 * about 32 or more pays for int16. */

#include "graph/op/low_rank.h"

#include "kernels/vector/arrays.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_low_rank_options *o = y->options;
    const tally_shape *a = &y->x[0]->shape, *b = &y->x[1]->shape;
    const bool nt = o->form == TALLY_MATMUL_NT;

    y->shape = *a;
    if (o->form == TALLY_MATMUL_TN)
        y->shape =
            tally_shape_of(2, (size_t[]){tally_last_size(a), tally_last_size(b)});
    else if (b->count == 2 && tally_last_size(a) == b->size[nt])
        y->shape.size[a->count - 1] = b->size[!nt];
    else
        tally_graph_refuse_pair(g, "cannot be multiplied by", a, b);
}

static tally_product size_of(const tally_call *c)
{
    const size_t width = tally_last_size(&c->x[0]->shape),
                 rows = c->x[0]->count / width;
    const size_t columns = tally_last_size(&c->y[0]->shape);

    if (((const tally_low_rank_options *)c->options)->form == TALLY_MATMUL_TN)
        return (tally_product){width, columns, rows};
    return (tally_product){rows, columns, width};
}

/* The small factor, or a small result, is transposed in the workspace where that makes the
 * large matrix a sequence of rows. */
static void multiply_thin(const tally_call *c, tally_product p)
{
    const tally_low_rank_options *o = c->options;
    const tally_real *a = c->x[0]->at, *b = c->x[1]->at;
    tally_real *y = c->y[0]->at;

    if (o->form == TALLY_MATMUL_NT) {
        tally_transpose_factor(b, p.columns, p.inner, false, c->room);
        b = c->room;
    }
    if (o->form != TALLY_MATMUL_TN) {
        tally_thin_multiply(
            (tally_thin){p, a, b, y, p.inner, 1, p.columns, p.columns, o->adds});
        return;
    }
    tally_thin thin = tally_thin_over_tokens(p, a, b, y, c->room);

    thin.add = o->adds && thin.c == y;
    tally_thin_multiply(thin);
    if (thin.c != y) tally_transpose_factor(c->room, p.columns, p.rows, o->adds, y);
}

static tally_status run(const tally_call *c)
{
    static const tally_turn turns[] = {TALLY_NN, TALLY_NT, TALLY_TN};
    const tally_low_rank_options *o = c->options;
    const tally_values *y = c->y[0];
    const tally_product p = size_of(c);
    const bool sums_tokens = o->form == TALLY_MATMUL_TN;
    const size_t tokens = sums_tokens ? p.inner : p.rows;
    const size_t rank = least(p.columns, sums_tokens ? p.rows : p.inner);

    if (o->adds && c->x[2]->at != y->at)
        tally_vector_copy(c->x[2]->at, y->count, y->at);
    if (tally_is_thin(rank, tokens))
        multiply_thin(c, p);
    else
        tally_gemm_in(c->compute == TALLY_COMPUTE_INT16, turns[o->form], p, c->x[0]->at,
                      c->x[1]->at, o->adds, y->at);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    const tally_low_rank_options *o = c->options;

    return (o->form == TALLY_MATMUL_TN ? c->y[0] : c->x[1])->count * sizeof(tally_real);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_low_rank_options *o = y->options;
    tally_node *a = y->x[0], *b = y->x[1];

    if (o->form == TALLY_MATMUL_NN) {
        dx[0] = tally_low_rank_multiply(g, TALLY_MATMUL_NT, dy[0], b);
        dx[1] = tally_low_rank_multiply(g, TALLY_MATMUL_TN, a, dy[0]);
    } else if (o->form == TALLY_MATMUL_NT) {
        dx[0] = tally_low_rank_multiply(g, TALLY_MATMUL_NN, dy[0], b);
        dx[1] = tally_low_rank_multiply(g, TALLY_MATMUL_TN, dy[0],
                                        tally_recomputed(g, a, dy[0]));
    } else {
        dx[0] = tally_low_rank_multiply(g, TALLY_MATMUL_NT, b, dy[0]);
        dx[1] = tally_low_rank_multiply(g, TALLY_MATMUL_NN, a, dy[0]);
    }
    dx[2] = dy[0];
}

const tally_operation tally_op_low_rank = {
    .about = {.name = "low_rank",
              .brief = "matrix multiplication in which one size is small",
              .options_size = sizeof(tally_low_rank_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .room = room,
    .over = {TALLY_SIZE(2)},
};
