/* swiglu.c — the gated activation y = silu(a) b = a sigmoid(a) b, in one pass.
 *
 * Shazeer, GLU Variants Improve Transformer, 2020, arXiv:2002.05202, equation 5.
 * Operands: a and b, of the same shape. */

#include "graph/graph.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"
#include "kernels/vector/exp_negative.h"

static void shape(tally_graph *g, tally_node *y)
{
    y->shape = y->x[0]->shape;
    if (y->shape.count == 0 || !tally_shape_equal(&y->shape, &y->x[1]->shape))
        tally_graph_refuse_pair(g, "cannot gate", &y->shape, &y->x[1]->shape);
}

/* n vectors of at most `left` values each. */
INLINE void gate_vectors(const tally_real *gate, const tally_real *up, size_t n,
                         size_t left, tally_real *y)
{
    tally_lanes a[TALLY_CHAINS], s[TALLY_CHAINS];

    UNROLLED
    for (size_t k = 0; k < n; k++)
        a[k] = tally_lanes_load(gate + k * TALLY_LANES, left);
    tally_lanes_sigmoid_each(n, a, s);
    UNROLLED
    for (size_t k = 0; k < n; k++)
        tally_lanes_store(a[k] * s[k] * tally_lanes_load(up + k * TALLY_LANES, left),
                          y + k * TALLY_LANES, left);
}

static void gate_rows(const tally_call *c, size_t first, size_t end)
{
    const size_t width = tally_row_width(c->y[0]), n = end * width;
    const size_t at_once = (size_t)TALLY_CHAINS * TALLY_LANES;
    const tally_real *gate = c->x[0]->at, *up = c->x[1]->at;
    tally_real *y = c->y[0]->at;
    size_t i = first * width;

    for (; i + at_once <= n; i += at_once)
        gate_vectors(gate + i, up + i, TALLY_CHAINS, TALLY_LANES, y + i);
    for (; i < n; i += TALLY_LANES)
        gate_vectors(gate + i, up + i, 1, n - i, y + i);
}

static tally_status run(const tally_call *c)
{
    return tally_share_rows(c, gate_rows);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *x[] = {y->x[0], y->x[1], dy[0]};

    dx[0] = tally_apply(g, &tally_op_swiglu_back, NULL, 3, x);
    dx[1] = dx[0] + 1;
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    to[0] = tally_mul(g, tally_mul(g, y->x[0], tally_logistic(g, y->x[0])), y->x[1]);
}

const tally_operation tally_op_swiglu = {
    .about = {.name = "swiglu", .brief = "SiLU of one operand times the other"},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .over = {TALLY_SIZE(0) | TALLY_SIZE(1)               },
};
