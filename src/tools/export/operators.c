/* operators.c — the primitive operations of tally/graph.h as ONNX operators. */

#include "tools/export/translate.h"

/* ---- elementwise ---- */

typedef struct elementwise {
    const tally_operation *op;
    const char *type;
    bool has_number; /* the second operand is the number in the node's options */
} elementwise;

static const elementwise operators[] = {
    {&tally_op_add,   "Add",  false},
    {&tally_op_mul,   "Mul",  false},
    {&tally_op_times, "Mul",  true },
    {&tally_op_plus,  "Add",  true },
    {&tally_op_power, "Pow",  true },
    {&tally_op_exp,   "Exp",  false},
    {&tally_op_log,   "Log",  false},
    {&tally_op_tanh,  "Tanh", false},
    {&tally_op_erf,   "Erf",  false},
};

static const elementwise *operator_of(const tally_node *n)
{
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
        if (tally_node_is(n, operators[i].op)) return &operators[i];
    return NULL;
}

static bool write_elementwise(onnx_translator *t, tally_node *n)
{
    const elementwise *e = operator_of(n);

    if (!e) return false;
    if (!e->has_number) return onnx_elementwise(t, n, e->type, n->operands, n->x, NULL);
    tally_node *const x[] = {n->x[0],
                             tally_constant(t->g, *(const double *)n->options)};

    return onnx_elementwise(t, n, e->type, 2, x, NULL);
}

onnx_writer *onnx_elementwise_writer(const tally_node *n)
{
    return operator_of(n) ? write_elementwise : NULL;
}

bool onnx_write_positive(onnx_translator *t, tally_node *n)
{
    const onnx_layout layout = onnx_translate(t, n->x[0])->layout;
    const onnx_value sign = onnx_unary(t->out, "Sign", onnx_get(t, n->x[0], layout));

    return onnx_set(t, n, onnx_unary(t->out, "Relu", sign), layout);
}

/* ---- matrix multiplication ---- */

onnx_value onnx_gemm_of(onnx_translator *t, const tally_node *matmul, tally_node *b)
{
    const tally_matmul_form turned = *(const tally_matmul_form *)matmul->options;
    const onnx_attribute transposed[] = {
        onnx_int(turned == TALLY_MATMUL_TN ? "transA" : "transB", 1), {0}};
    onnx_value x[3];

    x[0] = onnx_get(t, matmul->x[0], ONNX_PLAIN);
    x[1] = onnx_get(t, matmul->x[1], ONNX_PLAIN);
    if (b) x[2] = onnx_get(t, b, ONNX_PLAIN);
    return onnx_apply(t->out, "Gemm", b ? 3 : 2, x,
                      turned == TALLY_MATMUL_NN ? NULL : transposed);
}

/* x with its last two axes swapped, if it is to be. */
static onnx_value get_factor(onnx_translator *t, tally_node *x, bool transposed)
{
    const size_t last = x->shape.count - 1;
    size_t order[TALLY_SHAPE_MOST] = {0, 1, 2, 3, 4};

    order[last - 1] = last;
    order[last] = last - 1;
    return onnx_get(t, transposed ? tally_permute(t->g, x, order) : x, ONNX_PLAIN);
}

bool onnx_write_matmul(onnx_translator *t, tally_node *n)
{
    const tally_matmul_form turned = *(const tally_matmul_form *)n->options;

    if (n->shape.count == 2)
        return onnx_set(t, n, onnx_gemm_of(t, n, NULL), ONNX_PLAIN);
    const onnx_value a = get_factor(t, n->x[0], turned == TALLY_MATMUL_TN);
    const onnx_value b = get_factor(t, n->x[1], turned == TALLY_MATMUL_NT);
    return onnx_set(t, n, onnx_binary(t->out, "MatMul", a, b), ONNX_PLAIN);
}

/* ---- reductions ---- */

/* axes: a bit for each.  They remain, with size 1. */
static bool reduce(onnx_translator *t, tally_node *n, const char *type, unsigned axes)
{
    const size_t count = n->shape.count;
    const bool by_row = n->shape.set && axes == TALLY_SIZE(count - 1) &&
                        onnx_translate(t, n->x[0])->layout == ONNX_MATRIX;
    const onnx_layout layout = by_row ? ONNX_MATRIX : ONNX_PLAIN;
    const onnx_value x = onnx_get(t, n->x[0], layout);
    int64_t list[TALLY_SHAPE_MOST] = {0};
    size_t used = 0;

    for (size_t i = 0; i < count; i++)
        if (axes & TALLY_SIZE(i)) list[used++] = by_row ? 1 : (int64_t)i;
    const onnx_attribute a[] = {onnx_ints("axes", used, list), {0}};
    return onnx_set(t, n, onnx_apply(t->out, type, 1, &x, a), layout);
}

bool onnx_write_sum_over(onnx_translator *t, tally_node *n)
{
    return reduce(t, n, "ReduceSum", *(const unsigned *)n->options);
}

bool onnx_write_top(onnx_translator *t, tally_node *n)
{
    return reduce(t, n, "ReduceMax", TALLY_SIZE(*(const size_t *)n->options));
}

/* ---- shapes ---- */

/* The batch size, as a vector of one integer. */
static onnx_value batch_size(onnx_translator *t)
{
    return onnx_slice(t->out, onnx_unary(t->out, "Shape", t->samples), 0, 0, 1);
}

bool onnx_write_row_count(onnx_translator *t, tally_node *n)
{
    return onnx_set(t, n, onnx_cast(t->out, batch_size(t), ONNX_FLOAT), ONNX_PLAIN);
}

bool onnx_write_spread(onnx_translator *t, tally_node *n)
{
    const tally_shape *s = &n->shape;
    const onnx_value x = onnx_get(t, n->x[0], ONNX_PLAIN);
    int64_t fixed[TALLY_SHAPE_MOST] = {0}, per_sample[TALLY_SHAPE_MOST] = {0};

    for (size_t i = 0; i < s->count; i++)
        (i == 0 && s->set ? per_sample : fixed)[i] = (int64_t)s->size[i];
    onnx_value shape = batch_size(t);
    shape =
        onnx_binary(t->out, "Mul", shape, onnx_integers(t->out, s->count, per_sample));
    shape = onnx_binary(t->out, "Add", shape, onnx_integers(t->out, s->count, fixed));
    return onnx_set(t, n, onnx_binary(t->out, "Expand", x, shape), ONNX_PLAIN);
}

/* NCHW to NHWC is only a change of layout. */
bool onnx_write_permute(onnx_translator *t, tally_node *n)
{
    const size_t *order = ((const tally_order *)n->options)->at, count = n->shape.count;
    const onnx_value x = onnx_get(t, n->x[0], ONNX_PLAIN);
    int64_t axes[TALLY_SHAPE_MOST] = {0};

    if (n->shape.set && count == 4 && order[1] == 2 && order[2] == 3)
        return onnx_set(t, n, x, ONNX_NCHW);
    for (size_t i = 0; i < count; i++)
        axes[i] = (int64_t)order[i];
    return onnx_set(t, n, onnx_permute(t->out, x, count, axes), ONNX_PLAIN);
}

bool onnx_write_slice(onnx_translator *t, tally_node *n)
{
    const tally_axis_range *part = n->options;
    const onnx_value x = onnx_get(t, n->x[0], ONNX_PLAIN);

    return onnx_set(t, n, onnx_slice(t->out, x, part->axis, part->first, part->count),
                    ONNX_PLAIN);
}

bool onnx_write_pad(onnx_translator *t, tally_node *n)
{
    const tally_axis_range *part = n->options;
    const tally_shape *from = &n->x[0]->shape;
    const onnx_value x = onnx_get(t, n->x[0], ONNX_PLAIN);
    int64_t zeros[2 * TALLY_SHAPE_MOST] = {0}; /* before each axis, then after each */

    zeros[part->axis] = (int64_t)part->first;
    zeros[from->count + part->axis] =
        (int64_t)(part->count - part->first - from->size[part->axis]);
    const onnx_value pads = onnx_integers(t->out, 2 * from->count, zeros);
    return onnx_set(t, n, onnx_binary(t->out, "Pad", x, pads), ONNX_PLAIN);
}
