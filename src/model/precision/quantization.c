/* quantization.c — quantization error, underflow and saturation of each tensor.
 *
 *     error        |q - x| / |x|   for q = round(x), over the values that stay finite
 *     underflow    q = 0, or |q| > 2 |x| in a format that rounds up to its least value
 *     saturation   q is infinite, or the largest magnitude of q with |x| > 1.25 |q|
 *
 * Rounding to the nearest value within the range meets neither condition, so they hold for
 * any format, registered ones included.  The operands are those of the graph itself: each
 * node whose first two operands are rounded is a product. */

#include "model/precision/quantization.h"

#include "base/allocation.h"
#include "graph/graph.h"
#include "graph/op/op.h"
#include "model/net.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { FIGURES = sizeof(tally_quantization) / sizeof(tally_real) };

tally_quantization tally_quantization_of(const tally_real *x, const tally_real *q,
                                         size_t n)
{
    double largest = 0, square = 0, error = 0, nonzero = 0, below = 0, above = 0;

    for (size_t i = 0; i < n; i++)
        if (isfinite(q[i]) && fabs((double)q[i]) > largest)
            largest = fabs((double)q[i]);
    for (size_t i = 0; i < n; i++) {
        const double exact = fabs((double)x[i]), rounded = fabs((double)q[i]);
        const double difference = (double)q[i] - (double)x[i];

        if (!isfinite(exact) || exact <= 0) continue;
        nonzero++;
        if (!isfinite(rounded)) {
            above++;
            continue;
        }
        below += rounded <= 0 || rounded > 2 * exact;
        above += rounded > 0 && rounded >= largest && exact > 1.25 * rounded;
        square += exact * exact;
        error += difference * difference;
    }
    if (nonzero <= 0) return (tally_quantization){0};
    return (tally_quantization){(tally_real)(square > 0 ? sqrt(error / square) : 0),
                                (tally_real)(below / nonzero),
                                (tally_real)(above / nonzero), 1};
}

/* ---- as an operation ---- */

static void shape(tally_graph *g, tally_node *y)
{
    (void)g;
    y->shape = tally_shape_of(1, &(size_t){FIGURES});
}

static tally_status run(const tally_call *c)
{
    const tally_quantization q =
        tally_quantization_of(c->x[0]->at, c->x[1]->at, c->x[0]->count);

    memcpy(c->y[0]->at, &q, sizeof q);
    return TALLY_OK;
}

static const tally_operation measure = {
    .about = {.name = "quantization"}, .shape = shape, .run = run, .is_flat = true};

static void add_measure(tally_graph *g, tally_node *rounded, tally_node **sum)
{
    if (g->status) return;
    tally_node *figures =
        tally_apply(g, &measure, NULL, 2, (tally_node *[]){rounded->x[0], rounded});

    *sum = *sum ? tally_add(g, *sum, figures) : figures;
}

/* ---- the products of a graph ---- */

static bool is_product(const tally_node *n)
{
    return n->result == 0 && !n->instead && n->operands >= 2 &&
           tally_node_is(n->x[0], &tally_op_rounded) &&
           tally_node_is(n->x[1], &tally_op_rounded);
}

/* The index of the weight tensor that n is computed from; layout->count if it has none, or
 * depends on the samples. */
static size_t tensor_of(const tally_node *n, const tally_layout *layout, size_t weights)
{
    size_t found = layout->count;

    if (n->shape.set) return found;
    for (size_t i = 0; n->op == &tally_leaf_input && i < layout->count; i++) {
        const tally_leaf *leaf = n->options;
        const tally_tensor *t = &layout->tensors[i];

        if (leaf->slot == weights && leaf->offset == t->span.first &&
            t->kind == TALLY_WEIGHT)
            return i;
    }
    for (size_t i = 0; i < n->operands && found == layout->count; i++)
        found = tensor_of(n->x[i], layout, weights);
    return found;
}

void tally_quantization_nodes(tally_graph *g, tally_node *loss,
                              const tally_layout *layout, size_t weights)
{
    const size_t forward = g->count, sums = layout->count * QUANTIZED_OPERANDS;
    TALLY_SCOPED tally_node **sum = net_allocate_nodes(g, sums + 1);

    if (!sum) return;
    for (size_t i = 0; i < forward && !g->status; i++) {
        tally_node *y = g->nodes[i], *dy;
        size_t t = is_product(y) ? tensor_of(y->x[1], layout, weights) : layout->count;

        if (t == layout->count) continue;
        tally_node **own = sum + t * QUANTIZED_OPERANDS;

        /* One at a time, since the gradient would not pass through the others. */
        tally_gradient(g, loss, NULL, 1, &y, &dy);
        add_measure(g, y->x[1], &own[QUANTIZED_WEIGHT]);
        add_measure(g, y->x[0], &own[QUANTIZED_INPUT]);
        add_measure(g, tally_rounded(g, dy), &own[QUANTIZED_GRADIENT]);
    }
    for (size_t i = sums; i-- > 0;)
        if (sum[i]) tally_output(g, sum[i], 0, i * FIGURES);
}
