/* lora_back.c — the gradients of both matrices of lora.c, in one parallel region.
 *
 *     y = a^T b,  z = c^T d        summed over all axes but the last
 *
 * Operands: a, b, c, d.  Results: y, z. */

#include "graph/op/low_rank.h"
#include "kernels/vector/ranges.h"

static void shape(tally_graph *g, tally_node *y)
{
    (void)g;
    for (size_t k = 0; k < 2; k++)
        y[k].shape =
            tally_shape_of(2, (size_t[]){tally_last_size(&y->x[2 * k]->shape),
                                         tally_last_size(&y->x[2 * k + 1]->shape)});
}

static tally_product size_of(const tally_call *c, size_t k)
{
    const size_t *size = c->y[k]->shape.size;

    return (tally_product){size[0], size[1], c->x[2 * k]->count / size[0]};
}

/* The stripes of the second multiplication follow those of the first. */
static void multiply_stripes(const void *context, size_t part, size_t first, size_t end)
{
    const tally_thin *thin = context;
    const size_t before = tally_thin_stripes(thin[0].size.columns);

    (void)part;
    if (first < before) tally_thin_columns(thin[0], first, least(end, before));
    if (end > before)
        tally_thin_columns(thin[1], first > before ? first - before : 0, end - before);
}

static tally_status run(const tally_call *c)
{
    tally_real *workspace[] = {c->room, (tally_real *)c->room + c->y[0]->count};
    tally_thin thin[2] = {0};
    size_t stripes = 0;

    for (size_t k = 0; k < 2; k++) {
        const tally_product p = size_of(c, k);
        const tally_real *a = c->x[2 * k]->at, *b = c->x[2 * k + 1]->at;

        if (!c->y[k]->at) continue;
        if (tally_is_thin(least(p.rows, p.columns), p.inner))
            thin[k] = tally_thin_over_tokens(p, a, b, c->y[k]->at, workspace[k]);
        else
            tally_gemm_tn(p, a, b, false, c->y[k]->at);
        stripes += tally_thin_stripes(thin[k].size.columns);
    }
    /* The stripes are shared in whole parts: narrower ones are read more slowly. */
    tally_share_parts(
        stripes, tally_range_parts(stripes, TALLY_THIN_STRIPE * size_of(c, 0).inner),
        multiply_stripes, thin);
    for (size_t k = 0; k < 2; k++)
        if (c->y[k]->at && thin[k].c == workspace[k])
            tally_transpose_factor(workspace[k], thin[k].size.rows,
                                   thin[k].size.columns, false, c->y[k]->at);
    return TALLY_OK;
}

static size_t workspace_bytes(const tally_call *c)
{
    return (c->y[0]->count + c->y[1]->count) * sizeof(tally_real);
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    for (size_t k = 0; k < 2; k++)
        to[k] =
            tally_low_rank_multiply(g, TALLY_MATMUL_TN, y->x[2 * k], y->x[2 * k + 1]);
}

const tally_operation tally_op_lora_back = {
    .about = {.name = "lora_back", .brief = "gradients of the matrices of lora"},
    .results = 2,
    .shape = shape,
    .run = run,
    .define = define,
    .room = workspace_bytes,
};
