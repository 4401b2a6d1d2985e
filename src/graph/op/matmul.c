/* matmul.c — matrix multiplication over the last two axes; earlier axes are a batch.
 *
 *     y = a b,   da = dy b^T,  db = a^T dy
 *     y = a b^T, da = dy b,    db = dy^T a
 *     y = a^T b, da = b dy^T,  db = a dy
 *
 * The three forms are closed under differentiation. */

#include "graph/factor.h"
#include "graph/graph.h"
#include "graph/op/op.h"
#include "kernels/gemm/bf16.h"

static const tally_turn turns[] = {TALLY_NN, TALLY_NT, TALLY_TN}; /* of each form */

/* Sizes of op(a): rows × inner, and of op(b): inner × columns. */
static tally_product product_of(tally_matmul_form form, const tally_shape *a,
                                const tally_shape *b)
{
    const size_t *u = a->size + a->count - 2, *v = b->size + b->count - 2;

    if (form == TALLY_MATMUL_TN) return (tally_product){u[1], v[1], u[0]};
    if (form == TALLY_MATMUL_NT) return (tally_product){u[0], v[0], u[1]};
    return (tally_product){u[0], v[1], u[1]};
}

/* The inner and the batch sizes must match.  The samples may be a batch axis, the rows
 * of an untransposed a, or the inner axis of a^T b. */
static bool fits(tally_matmul_form form, const tally_shape *a, const tally_shape *b)
{
    const size_t *v = b->size + b->count - 2;
    size_t inner = product_of(form, a, b).inner;

    if (a->count != b->count || a->count < 2) return false;
    if (inner != v[form == TALLY_MATMUL_NT]) return false;
    for (size_t i = 0; i + 2 < a->count; i++)
        if (a->size[i] != b->size[i]) return false;
    if (a->count > 2 || form == TALLY_MATMUL_TN) return a->set == b->set;
    return b->set == 0;
}

static void shape(tally_graph *g, tally_node *y)
{
    const tally_matmul_form *form = y->options;
    const tally_shape *a = &y->x[0]->shape, *b = &y->x[1]->shape;

    if (a->count < 2 || b->count < 2 || !fits(*form, a, b)) {
        tally_graph_refuse_pair(g, "cannot be multiplied by", a, b);
        return;
    }
    tally_product p = product_of(*form, a, b);

    y->shape = *a;
    y->shape.size[a->count - 2] = p.rows;
    y->shape.size[a->count - 1] = p.columns;
    if (a->count == 2 && *form == TALLY_MATMUL_TN) y->shape.set = 0;
}

/* a and b hold bfloat16 values: see half.c. */
static tally_status run_halves(const tally_call *c, tally_product p)
{
    const char *u = (const char *)c->x[0]->at, *v = (const char *)c->x[1]->at;
    tally_real *y = c->y[0]->at, *end = y + c->y[0]->count;

    for (; y < end; y += p.rows * p.columns) {
        tally_bf16_gemm(turns[*(const tally_matmul_form *)c->options], p, u, v, false,
                        y);
        u += p.rows * p.inner * tally_bf16_size();
        v += p.inner * p.columns * tally_bf16_size();
    }
    return TALLY_OK;
}

static tally_status run(const tally_call *c)
{
    const tally_matmul_form *form = c->options;
    const tally_values *a = c->x[0], *b = c->x[1];
    const tally_real *u = a->at, *v = b->at;
    tally_product p = product_of(*form, &a->shape, &b->shape);
    tally_real *y = c->y[0]->at, *end = y + c->y[0]->count;

    if (tally_matmul_packs(*form, &b->shape) && y < end) {
        tally_factor_multiply(c, turns[*form], p, u,
                              tally_factor_weights(c, 1, turns[*form], c->room), false,
                              y);
        return TALLY_OK;
    }
    if (c->compute == TALLY_COMPUTE_BF16) return run_halves(c, p);
    for (; y < end; y += p.rows * p.columns) {
        tally_gemm_in(c->compute == TALLY_COMPUTE_INT16, turns[*form], p, u, v, false,
                      y);
        u += p.rows * p.inner;
        v += p.inner * p.columns;
    }
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    const tally_matmul_form *form = c->options;

    if (!tally_matmul_packs(*form, &c->x[1]->shape)) return 0;
    return tally_factor_weights_bytes(c, 1, turns[*form]);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_matmul_form *form = y->options;
    tally_node *a = y->x[0], *b = y->x[1];

    if (*form == TALLY_MATMUL_NN) {
        dx[0] = tally_matmul_nt(g, dy[0], b);
        dx[1] = tally_matmul_tn(g, a, dy[0]);
    } else if (*form == TALLY_MATMUL_NT) {
        dx[0] = tally_matmul(g, dy[0], b);
        dx[1] = tally_matmul_tn(g, dy[0], a);
    } else {
        dx[0] = tally_matmul_nt(g, b, dy[0]);
        dx[1] = tally_matmul(g, a, dy[0]);
    }
}

const tally_operation tally_op_matmul = {
    .about = {.name = "matmul",
              .brief = "batched matrix multiplication",
              .options_size = sizeof(tally_matmul_form)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .room = room,
};
