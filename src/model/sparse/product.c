/* product.c — the product of a sparse batch X and a table, as functions and as a graph node.
 *
 * X has no fixed size and no gradient, so it is no operand: the last input slot of a pass
 * points to it. */

#include "model/sparse/product.h"

#include "base/scalar.h"
#include "kernels/machine/isa.h"
#include "kernels/sparse/csr_product.h"

#include <string.h>

enum { SLOT = TALLY_SLOTS_MOST - 1 };

static const tally_csr_loops *const loops[] = TALLY_EACH_ISA(&tally_csr_table);

void tally_sparse_multiply(const tally_sparse_batch *x, const tally_real *table,
                           size_t width, tally_real *y)
{
    const tally_csr_product p = {x->count, x->start, x->index, x->value,
                                 width,    table,    y};

    if (x->count == 0) return;
    tally_share_range(x->count, width * (1 + x->entries / x->count),
                      loops[tally_isa_used()]->multiply, &p);
}

void tally_sparse_add_transposed(const tally_sparse_batch *x, const tally_real *dy,
                                 size_t width, tally_real *gradient)
{
    const tally_csr_product p = {x->count, x->start, x->index, x->value,
                                 width,    dy,       gradient};

    if (x->entries == 0) return;
    tally_share_range(tally_divide_up(width, TALLY_CSR_STRIP),
                      TALLY_CSR_STRIP * x->entries,
                      loops[tally_isa_used()]->add_transposed, &p);
}

void tally_sparse_bind(tally_graph_pass *pass, const tally_sparse_batch *x)
{
    pass->input[SLOT] = (const void *)x;
}

typedef struct product {
    size_t features, is_transposed;
} product;

static void shape(tally_graph *g, tally_node *y)
{
    const product *o = y->options;
    const size_t sizes[] = {o->features, y->x[0]->shape.size[1]};

    (void)g;
    y->shape =
        o->is_transposed ? tally_shape_of(2, sizes) : tally_rows_of(1, sizes + 1);
}

static tally_status run(const tally_call *c)
{
    const tally_sparse_batch *x = (const void *)c->pass->input[SLOT];
    const tally_values *y = c->y[0];

    if (((const product *)c->options)->is_transposed) {
        memset(y->at, 0, y->count * sizeof *y->at);
        tally_sparse_add_transposed(x, c->x[0]->at, y->shape.size[1], y->at);
    } else {
        tally_sparse_multiply(x, c->x[0]->at, y->shape.size[1], y->at);
    }
    return TALLY_OK;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const product *o = y->options;

    dx[0] = tally_apply(g, y->op, &(product){o->features, !o->is_transposed}, 1, dy);
}

tally_node *tally_sparse_product(tally_graph *g, tally_node *table)
{
    static const tally_operation op = {
        .about = {.name = "sparse_product", .options_size = sizeof(product)},
        .shape = shape,
        .run = run,
        .gradient = gradient,
    };

    return tally_apply(g, &op, &(product){table->shape.size[0]}, 1, &table);
}
