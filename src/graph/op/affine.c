/* affine.c — matrix multiplication, bias and optional GELU in one pass over y.
 *
 *     z = x w^T + b,  y = z, or y = z P(z) with the derivative P(z) + z p(z)
 *
 * P, p: the normal CDF and density; Hendrycks and Gimpel, Gaussian Error Linear Units,
 * 2016, arXiv:1606.08415, section 2.  Rows are processed in blocks, so that they are
 * still cached when GELU is applied.  Operands: x, w, b.  Results: y, and the
 * derivative of GELU for affine_back.c, which then does not need z. */

#include "graph/op/affine.h"

#include "kernels/gemm/gemm.h"
#include "kernels/vector/normal_cdf.h"
#include "kernels/vector/ranges.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_shape *x = &y->x[0]->shape, *w = &y->x[1]->shape;

    if (x->count < 2 || w->count != 2 || x->size[x->count - 1] != w->size[1]) {
        tally_graph_refuse_pair(g, "cannot be multiplied by", x, w);
        return;
    }
    y[0].shape = *x;
    y[0].shape.size[x->count - 1] = w->size[0];
    y[1].shape = y[0].shape;
}

/* A block of rows of the results. */
typedef struct block {
    tally_real *y, *derivative; /* the derivative may be NULL */
    size_t out;
} block;

/* y <- gelu(y) for n vectors from index i on; each has at most `left` values. */
INLINE void gelu_at(block k, size_t i, size_t n, size_t left)
{
    tally_lanes z[TALLY_CHAINS];
    tally_normal_cdf p[TALLY_CHAINS];

    UNROLLED
    for (size_t j = 0; j < n; j++)
        z[j] = tally_lanes_load(k.y + i + j * TALLY_LANES, left);
    tally_lanes_normal_cdf(n, z, p);
    UNROLLED
    for (size_t j = 0; j < n; j++, i += TALLY_LANES) {
        tally_lanes_store(z[j] * p[j].below, k.y + i, left);
        if (k.derivative)
            tally_lanes_store(p[j].below + z[j] * p[j].density, k.derivative + i, left);
    }
}

static void apply_gelu(const void *context, size_t first, size_t end)
{
    const block k = *(const block *)context;
    const size_t at_once = TALLY_CHAINS * TALLY_LANES, last = end * k.out;
    size_t i = first * k.out;

    for (; i + at_once <= last; i += at_once)
        gelu_at(k, i, TALLY_CHAINS, TALLY_LANES);
    for (; i < last; i += TALLY_LANES)
        gelu_at(k, i, 1, last - i);
}

static tally_status run(const tally_call *c)
{
    const tally_affine_options *o = c->options;
    tally_affine_workspace r = tally_affine_workspace_of(c, TALLY_NT);
    const void *w = tally_factor_weights(c, 1, TALLY_NT, r.w);
    size_t out = c->x[1]->shape.size[0], in = c->x[1]->shape.size[1];
    size_t rows = c->y[0]->count / out, most = tally_affine_rows(in, out);
    /* A recomputed layer may be needed for its derivative alone, which overwrites y. */
    tally_real *y = c->y[0]->at ? c->y[0]->at : c->y[1]->at;

    for (size_t first = 0; first < rows; first += most) {
        size_t count = rows - first < most ? rows - first : most;
        const block k = {y + first * out,
                         c->y[1]->at ? c->y[1]->at + first * out : NULL, out};

        tally_gemm g = tally_factor_gemm(
            c, TALLY_NT, (tally_product){count, out, in},
            tally_factor(c, c->x[0]->at + first * in, count * in, r.x), w, k.y);

        g.bias = c->x[2]->at;
        tally_gemm_share(&g);
        if (o->has_gelu) tally_share_range(count, out, apply_gelu, &k);
    }
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return c->compute != TALLY_COMPUTE_BF16
               ? 0
               : tally_affine_workspace_of(c, TALLY_NT).values * sizeof(tally_real);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_affine_options *o = y->options;
    tally_node *x[] = {y->x[0], y->x[1], y->x[2], dy[0], y + 1};

    if (dy[1]) {
        tally_graph_refuse(g, TALLY_UNSUPPORTED,
                           "the saved derivative of GELU cannot be differentiated");
        return;
    }
    tally_node *to =
        tally_apply(g, &tally_op_affine_back, y->options, o->has_gelu ? 5 : 4, x);
    for (size_t i = 0; i < 3; i++)
        dx[i] = to + i;
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_affine_options *o = y->options;
    tally_node *z = tally_add(g, tally_matmul_nt(g, y->x[0], y->x[1]), y->x[2]);

    to[0] = z;
    if (!o->has_gelu) return;
    tally_node *erf_z = tally_erf(g, tally_times(g, z, 0.70710678118654752440));
    tally_node *cdf = tally_times(g, tally_plus(g, erf_z, 1), 0.5);
    tally_node *density = tally_exp(g, tally_times(g, tally_mul(g, z, z), -0.5));

    density = tally_times(g, density, 0.39894228040143267794);
    to[0] = tally_mul(g, z, cdf);
    to[1] = tally_add(g, cdf, tally_mul(g, z, density));
}

const tally_operation tally_op_affine = {
    .about = {.name = "affine",
              .brief = "matrix multiplication with a bias and optional GELU",
              .options_size = sizeof(tally_affine_options)},
    .results = 2,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = room,
};
