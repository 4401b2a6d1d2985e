/* notation.c — constructors of operations, such as tally_add(g, a, b).
 *
 * Identities create no node: x + 0, 1 x, and a reshape to the same shape. */

#include "graph/graph.h"
#include "graph/op/frozen.h"
#include "graph/op/op.h"

#include <assert.h>
#include <string.h>

static tally_node *one(tally_graph *g, const tally_operation *op, const void *options,
                       tally_node *x)
{
    return tally_apply(g, op, options, 1, &x);
}

static tally_node *two(tally_graph *g, const tally_operation *op, const void *options,
                       tally_node *a, tally_node *b)
{
    return tally_apply(g, op, options, 2, (tally_node *[]){a, b});
}

tally_node *tally_constant(tally_graph *g, double value)
{
    return tally_apply(g, &tally_op_constant, &value, 0, NULL);
}

static bool is_constant(const tally_node *x, double value)
{
    if (x->op == &tally_op_spread) x = x->x[0];
    return x->op == &tally_op_constant && memcmp(x->options, &value, sizeof value) == 0;
}

/* Drops an explicit broadcast of a if b already has the full shape. */
static tally_node *unspread(tally_node *a, const tally_node *b)
{
    if (a->op != &tally_op_spread) return a;
    return tally_shape_equal(&a->shape, &b->shape) ? a->x[0] : a;
}

tally_node *tally_add(tally_graph *g, tally_node *a, tally_node *b)
{
    if (g->status) return g->nothing;
    if (is_constant(b, 0) && tally_shape_equal(&a->shape, &b->shape)) return a;
    if (is_constant(a, 0) && tally_shape_equal(&a->shape, &b->shape)) return b;
    tally_node *first = unspread(a, b);

    return two(g, &tally_op_add, NULL, first, first == a ? unspread(b, a) : b);
}

tally_node *tally_mul(tally_graph *g, tally_node *a, tally_node *b)
{
    tally_shape joint;

    if (g->status) return g->nothing;
    if (tally_shape_join(&a->shape, &b->shape, &joint)) {
        if (is_constant(b, 1) && tally_shape_equal(&a->shape, &joint)) return a;
        if (is_constant(a, 1) && tally_shape_equal(&b->shape, &joint)) return b;
    }
    tally_node *first = unspread(a, b);

    return two(g, &tally_op_mul, NULL, first, first == a ? unspread(b, a) : b);
}

tally_node *tally_sub(tally_graph *g, tally_node *a, tally_node *b)
{
    return tally_add(g, a, tally_times(g, b, -1));
}

tally_node *tally_div(tally_graph *g, tally_node *a, tally_node *b)
{
    return tally_mul(g, a, tally_power(g, b, -1));
}

tally_node *tally_times(tally_graph *g, tally_node *x, double factor)
{
    if (g->status) return g->nothing;
    if (x->op == &tally_op_times) { /* merge consecutive factors */
        factor *= *(const double *)x->options;
        x = x->x[0];
    }
    return factor < 1 || factor > 1 ? one(g, &tally_op_times, &factor, x) : x;
}

tally_node *tally_plus(tally_graph *g, tally_node *x, double shift)
{
    return one(g, &tally_op_plus, &shift, x);
}

tally_node *tally_power(tally_graph *g, tally_node *x, double exponent)
{
    if (exponent >= 1 && exponent <= 1) return x;
    return one(g, &tally_op_power, &exponent, x);
}

tally_node *tally_exp(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_exp, NULL, x);
}

tally_node *tally_log(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_log, NULL, x);
}

tally_node *tally_tanh(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_tanh, NULL, x);
}

tally_node *tally_erf(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_erf, NULL, x);
}

tally_node *tally_positive(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_positive, NULL, x);
}

tally_node *tally_relu(tally_graph *g, tally_node *x)
{
    return tally_mul(g, x, tally_positive(g, x));
}

/* (1 + tanh(x / 2)) / 2, a form in which no derivative overflows. */
tally_node *tally_logistic(tally_graph *g, tally_node *x)
{
    tally_node *bent = tally_tanh(g, tally_times(g, x, 0.5));

    return tally_times(g, tally_plus(g, bent, 1), 0.5);
}

/* A view of x as one matrix: all axes but the last are flattened. */
static tally_node *flat_rows(tally_graph *g, tally_node *x)
{
    tally_shape s = {
        .count = 2, .size = {1, x->shape.size[x->shape.count - 1]}
    };

    for (size_t i = 0; i + 1 < x->shape.count; i++)
        s.size[0] *= x->shape.size[i];
    s.set = x->shape.set;
    return tally_reshape(g, x, s);
}

tally_node *tally_rounded(tally_graph *g, tally_node *x)
{
    tally_rounded_options o = {g->round, g->round_options};

    return g->round && x->op != &tally_op_rounded ? one(g, &tally_op_rounded, &o, x)
                                                  : x;
}

tally_node *tally_multiplying(tally_graph *g, const tally_operation *op,
                              const void *options, size_t operands,
                              tally_node *const *x)
{
    tally_node *y = tally_apply(g, op, options, operands, x);

    return g->round ? tally_definition(g, y) : y;
}

/* x in the input precision of matrix multiplications; shared inputs are rounded
 * once. */
static tally_node *factor(tally_graph *g, tally_node *x)
{
    if (g->compute != TALLY_COMPUTE_BF16) return tally_rounded(g, x);
    return x->op == &tally_op_half ? x : one(g, &tally_op_half, NULL, x);
}

static tally_node *multiply(tally_graph *g, tally_matmul_form form, tally_node *a,
                            tally_node *b);

/* x (W + s B A)^T = x W^T + (s dropout(x) A^T) B^T, which never forms the sum: Hu et al., LoRA,
 * 2021, arXiv:2106.09685, equation 3.  A layer multiplies by its weights without knowing. */
static tally_node *multiply_adapted(tally_graph *g, tally_matmul_form form,
                                    tally_node *x, const tally_node *w)
{
    enum { W, A, B };

    const tally_adapted_options *o = w->options;
    const bool nt = form == TALLY_MATMUL_NT;
    tally_node *base = multiply(g, form, x, w->x[W]);
    tally_node *operands[] = {tally_mask(g, x, o->keep, 1), w->x[nt ? A : B],
                              w->x[nt ? B : A], base};

    if (w->x[A]->shape.size[0] <= TALLY_MAX_THIN_RANK)
        return tally_apply(g, &tally_op_lora, &(tally_lora_options){form, 1, o->scale},
                           4, operands);
    tally_node *u = tally_apply(g, &tally_op_low_rank, &(tally_low_rank_options){form},
                                2, operands);

    return tally_apply(
        g, &tally_op_low_rank, &(tally_low_rank_options){form, .adds = 1}, 3,
        (tally_node *[]){tally_times(g, u, o->scale), operands[2], base});
}

static tally_node *multiply_frozen(tally_graph *g, tally_matmul_form form,
                                   tally_node *x, const tally_node *w)
{
    if (tally_node_is(w, &tally_op_adapted)) return multiply_adapted(g, form, x, w);
    const tally_frozen_matmul_options o = {*(const tally_frozen *)w->options, form};

    return one(g, &tally_op_frozen_matmul, &o, x);
}

/* A batch of matrices times one matrix is a single matrix multiplication. */
static tally_node *multiply(tally_graph *g, tally_matmul_form form, tally_node *a,
                            tally_node *b)
{
    if (g->status) return g->nothing;
    if (form != TALLY_MATMUL_TN && tally_is_frozen(g, b))
        return multiply_frozen(g, form, a, b);
    bool flat = a->shape.count > 2 && b->shape.count == 2;
    tally_shape s = a->shape;

    if (form == TALLY_MATMUL_TN) flat = false;
    if (flat) a = flat_rows(g, a);
    if (g->compute != TALLY_COMPUTE_BF16 || !tally_matmul_packs(form, &b->shape))
        b = factor(g, b);
    tally_node *y = two(g, &tally_op_matmul, &form, factor(g, a), b);

    if (!flat) return y;
    s.size[s.count - 1] = b->shape.size[form == TALLY_MATMUL_NN];
    return tally_reshape(g, y, s);
}

tally_node *tally_matmul(tally_graph *g, tally_node *a, tally_node *b)
{
    return multiply(g, TALLY_MATMUL_NN, a, b);
}

tally_node *tally_matmul_nt(tally_graph *g, tally_node *a, tally_node *b)
{
    return multiply(g, TALLY_MATMUL_NT, a, b);
}

tally_node *tally_matmul_tn(tally_graph *g, tally_node *a, tally_node *b)
{
    return multiply(g, TALLY_MATMUL_TN, a, b);
}

tally_node *tally_sum_over(tally_graph *g, tally_node *x, unsigned sizes)
{
    size_t count = x->shape.count;
    unsigned there = TALLY_SIZE(count) - 1;

    if (g->status) return g->nothing;
    if (sizes == TALLY_LAST) sizes = TALLY_SIZE(count - 1);
    unsigned over = sizes & there;

    if (over) x = one(g, &tally_op_sum_over, &over, x);
    return sizes == TALLY_ALL ? tally_reshape(g, x, (tally_shape){0}) : x;
}

/* The batch size is known only at run time.  An empty batch counts as 1, so its mean is
 * 0. */
tally_node *tally_mean_over(tally_graph *g, tally_node *x, unsigned sizes)
{
    tally_node *sum = tally_sum_over(g, x, sizes);

    if (g->status) return g->nothing;
    size_t of = tally_shape_values(&x->shape) / tally_shape_values(&sum->shape);

    if (x->shape.set && !sum->shape.set) {
        tally_node *rows = tally_row_count(g, x->shape.set), *one_more;

        one_more = tally_positive(g, tally_plus(g, tally_times(g, rows, -1), 0.5));
        sum = tally_div(g, sum, tally_add(g, rows, one_more));
    }
    return tally_times(g, sum, 1 / (double)of);
}

tally_node *tally_top(tally_graph *g, tally_node *x, size_t axis)
{
    return one(g, &tally_op_top, &axis, x);
}

tally_node *tally_spread(tally_graph *g, tally_node *x, tally_shape shape)
{
    if (g->status || tally_shape_equal(&x->shape, &shape)) return x;
    return one(g, &tally_op_spread, &shape, x);
}

tally_node *tally_reshape(tally_graph *g, tally_node *x, tally_shape shape)
{
    if (g->status || tally_shape_equal(&x->shape, &shape)) return x;
    return one(g, &tally_op_reshape, &shape, x);
}

/* Sums over the axes along which `shape` is broadcast, then drops or adds axes of size
 * 1. */
tally_node *tally_fit(tally_graph *g, tally_node *x, const tally_shape *shape)
{
    unsigned over = 0;
    size_t extra = x->shape.count > shape->count ? x->shape.count - shape->count : 0;

    if (g->status || tally_shape_equal(&x->shape, shape)) return x;
    for (size_t i = 0; i < x->shape.count; i++) {
        bool rows = i == 0 && x->shape.set;
        bool one = i < extra ||
                   (shape->size[i - extra] == 1 && !(i - extra == 0 && shape->set));

        if (one && (x->shape.size[i] > 1 || rows)) over |= TALLY_SIZE(i);
    }
    if (over) x = tally_sum_over(g, x, over);
    if (extra) {
        tally_shape kept = {.count = shape->count};

        memcpy(kept.size, x->shape.size + extra, kept.count * sizeof *kept.size);
        x = tally_reshape(g, x, kept);
    }
    return tally_spread(g, x, *shape);
}

tally_node *tally_permute(tally_graph *g, tally_node *x, const size_t *order)
{
    tally_order o = {{0}};

    memcpy(o.at, order, x->shape.count * sizeof *order);
    return one(g, &tally_op_permute, &o, x);
}

tally_node *tally_slice(tally_graph *g, tally_node *x, size_t axis, size_t first,
                        size_t count)
{
    return one(g, &tally_op_slice, &(tally_axis_range){axis, first, count}, x);
}

tally_node *tally_pad(tally_graph *g, tally_node *x, size_t axis, size_t first,
                      size_t count)
{
    return one(g, &tally_op_pad, &(tally_axis_range){axis, first, count}, x);
}

tally_node *tally_one_hot(tally_graph *g, tally_node *labels, size_t classes)
{
    return one(g, &tally_op_one_hot, &classes, labels);
}

tally_node *tally_mask(tally_graph *g, tally_node *x, double keep, size_t alike)
{
    if (g->status || g->mode == TALLY_EVALUATES || keep >= 1) return x;
    size_t each = tally_shape_values(&x->shape);
    tally_mask_options o = {keep, each, alike ? alike : each, g->masks++, alike == 0};

    o.is_second = g->numbers_second_set && x->shape.set == 2;
    assert(keep > 0 && each % o.alike == 0);
    return one(g, &tally_op_mask, &o, x);
}

tally_node *tally_row_count(tally_graph *g, size_t set)
{
    return tally_apply(g, &tally_op_row_count, &set, 0, NULL);
}

tally_node *tally_weight(tally_graph *g)
{
    return tally_apply(g, &tally_op_weight, NULL, 0, NULL);
}

tally_node *tally_stop(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_stop, NULL, x);
}

tally_node *tally_ranks_sum(tally_graph *g, tally_node *x)
{
    return one(g, &tally_op_ranks_sum, NULL, x);
}
