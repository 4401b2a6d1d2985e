/* affine_back.c — the gradients of affine.c.
 *
 *     dz = dy, or dy times the derivative of GELU
 *     dx = dz w,  dw = dz^T x,  db = sum of dz over rows
 *
 * Rows are processed in blocks, so that dz stays cached for all three.  Operands: x, w,
 * b, dy, and with GELU its derivative.  Results: dx, dw, db. */

#include "graph/op/affine.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"

#include <string.h>

static void shape(tally_graph *g, tally_node *dx)
{
    (void)g;
    dx[0].shape = dx->x[0]->shape;
    dx[1].shape = dx->x[1]->shape;
    dx[2].shape = dx->x[2]->shape;
}

static void multiply(const tally_real *restrict a, const tally_real *restrict b,
                     size_t n, tally_real *restrict product)
{
    for (size_t i = 0; i < n; i++)
        product[i] = a[i] * b[i];
}

static void add_row(const tally_real *restrict row, size_t n, tally_real *restrict sum)
{
    for (size_t i = 0; i < n; i++)
        sum[i] += row[i];
}

/* A block of rows.  Each pointer but dy may be NULL. */
typedef struct block {
    const tally_real *dy, *derivative;
    tally_real *dz, *sums; /* sums: a row for each group */
    size_t rows, out;
} block;

static void prepare_groups(const void *context, size_t first, size_t end)
{
    const block k = *(const block *)context;

    if (k.sums)
        memset(k.sums + first * k.out, 0, (end - first) * k.out * sizeof *k.sums);
    for (size_t i = first * TALLY_AFFINE_GROUP;
         i < end * TALLY_AFFINE_GROUP && i < k.rows; i++) {
        const size_t at = i * k.out;

        if (k.derivative) multiply(k.dy + at, k.derivative + at, k.out, k.dz + at);
        if (k.sums)
            add_row((k.derivative ? k.dz : k.dy) + at, k.out,
                    k.sums + i / TALLY_AFFINE_GROUP * k.out);
    }
}

/* Rows [first, first + count).  w is packed, or NULL without dx. */
static void backward_block(const tally_call *c, const tally_affine_workspace *r,
                           const void *w, size_t first, size_t count)
{
    const tally_affine_options *o = c->options;
    size_t out = c->x[1]->shape.size[0], in = c->x[1]->shape.size[1];
    const tally_real *dy = c->x[3]->at + first * out, *x = c->x[0]->at + first * in;
    const tally_real *dz = o->has_gelu ? r->dz : dy;
    tally_real *dx = c->y[0]->at, *dw = c->y[1]->at;
    const block k = {dy,    o->has_gelu ? c->x[4]->at + first * out : NULL,
                     r->dz, c->y[2]->at ? r->sums : NULL,
                     count, out};
    const size_t groups = (count + TALLY_AFFINE_GROUP - 1) / TALLY_AFFINE_GROUP;

    tally_share_range(groups, TALLY_AFFINE_GROUP * out, prepare_groups, &k);
    if (k.sums) tally_vector_add_each(k.sums, groups, out, out, c->y[2]->at);
    const void *factor = tally_factor(c, dz, count * out, r->factor);

    if (dw)
        tally_factor_multiply(c, TALLY_TN, (tally_product){out, in, count}, factor,
                              tally_factor(c, x, count * in, r->x), first > 0, dw);
    if (dx)
        tally_factor_multiply(c, TALLY_NN, (tally_product){count, in, out}, factor, w,
                              false, dx + first * in);
}

static tally_status run(const tally_call *c)
{
    size_t out = c->x[1]->shape.size[0], in = c->x[1]->shape.size[1];
    size_t rows = c->x[3]->count / out, most = tally_affine_rows(in, out);
    tally_affine_workspace r = tally_affine_workspace_of(c, TALLY_NN);
    const void *w = c->y[0]->at ? tally_factor_weights(c, 1, TALLY_NN, r.w) : NULL;

    if (c->y[2]->at) memset(c->y[2]->at, 0, out * sizeof(tally_real));
    if (rows == 0 && c->y[1]->at) memset(c->y[1]->at, 0, out * in * sizeof(tally_real));
    for (size_t first = 0; first < rows; first += most)
        backward_block(c, &r, w, first, rows - first < most ? rows - first : most);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return tally_affine_workspace_of(c, TALLY_NN).values * sizeof(tally_real);
}

static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *defined[2] = {NULL};

    tally_op_affine.define(g, tally_apply(g, &tally_op_affine, dx->options, 3, dx->x),
                           defined);
    tally_gradient(g, defined[0], dx->x[3], 3, dx->x, to);
}

const tally_operation tally_op_affine_back = {
    .about = {.name = "affine_back",
              .brief = "gradient of affine",
              .options_size = sizeof(tally_affine_options)},
    .results = 3,
    .shape = shape,
    .run = run,
    .define = define,
    .room = room,
};
