/* attention.c — embedding lookup and causal attention as ONNX operators.
 *
 * Small runtimes, such as OpenCV's, take only floats as inputs and have no Gather.  So a
 * lookup multiplies the table by a one-hot vector, which costs as much as the output layer:
 *
 *     one_hot(x)[k] = relu(1 - |x - k|),     y = one_hot(x) W */

#include "base/allocation.h"
#include "graph/op/attend.h"
#include "graph/op/rope.h"
#include "tools/export/translate.h"

/* A constant with the value f(row, column, parameter) at each position; rows 0: a vector. */
static onnx_value tabulate(onnx_graph *g, size_t rows, size_t columns,
                           float (*f)(size_t row, size_t column, size_t parameter),
                           size_t parameter)
{
    const size_t shape[] = {rows, columns}, count = (rows ? rows : 1) * columns;
    TALLY_SCOPED float *v = tally_allocate(count + 1, sizeof *v);

    g->constants.failed |= !v;
    if (!v) return (onnx_value){""};
    for (size_t i = 0; i < count; i++)
        v[i] = f(i / columns, i % columns, parameter);
    return onnx_constant(g, NULL, rows ? 2 : 1, rows ? shape : &columns, v);
}

static float one(size_t, size_t, size_t)
{
    return 1;
}

static float minus_index(size_t, size_t column, size_t)
{
    return -(float)column;
}

bool onnx_write_gather(onnx_translator *t, tally_node *n)
{
    const size_t tokens = n->x[1]->shape.size[0];
    onnx_graph *g = t->out;

    if (!n->shape.set) return false;
    if (t->texts) return onnx_write_token_lookup(t, n);
    onnx_value x = onnx_get_reshaped(t, n->x[0], 2, (int64_t[]){-1, 1});
    const onnx_value indices = tabulate(g, 0, tokens, minus_index, 0);
    x = onnx_affine(g, x, tabulate(g, tokens, 1, one, 0), indices);
    x = onnx_binary(g, "MatMul", onnx_is_zero(g, x), onnx_get(t, n->x[1], ONNX_PLAIN));
    return onnx_set(t, n, x, ONNX_MATRIX);
}

/* ---- attention ---- */

typedef struct heads {
    const tally_attend_options *o;
    size_t positions, width; /* width: of one head */
    size_t kv_heads;
    const tally_node *rotary; /* the rotation of queries and keys; NULL: none */
} heads;

/* The cosines (half 0) or sines (half 1) of the rotary angles, for both halves of a head at
 * each position.  Values that are not rotated have the angle 0. */
static onnx_value rotary_table(onnx_translator *t, const heads *h, size_t half)
{
    const size_t pairs = h->rotary->x[1]->shape.size[1] / 2;
    const size_t all = h->positions * h->width, twice = 2;
    tally_graph *g = t->g;
    tally_node *x = tally_slice(g, h->rotary->x[1], 1, half * pairs, pairs);

    x = tally_apply(g, &tally_op_concatenate, &twice, twice, (tally_node *[]){x, x});
    if (2 * pairs < h->width) {
        const double rest = half ? 0 : 1;

        x = tally_plus(g, tally_pad(g, tally_plus(g, x, -rest), 1, 0, h->width), rest);
    }
    return onnx_get(t, tally_reshape(g, x, tally_shape_of(1, &all)), ONNX_PLAIN);
}

/* (a, b) -> (-b, a) for the two halves of the first `width` values, as a matrix on the right. */
static float quarter_turn(size_t row, size_t column, size_t width)
{
    if (row >= width || column >= width) return 0;
    if (row == column + width / 2) return -1;
    return column == row + width / 2 ? 1 : 0;
}

/* x cos + quarter_turn(x) sin.  A head is one row meanwhile, because small runtimes
 * broadcast only vectors. */
static onnx_value rotate(onnx_translator *t, const heads *h, onnx_value x)
{
    const int64_t positions = (int64_t)h->positions, width = (int64_t)h->width;
    const int64_t row[] = {-1, positions * width};
    onnx_graph *g = t->out;
    onnx_value turned = onnx_binary(
        g, "MatMul", x,
        tabulate(g, h->width, h->width, quarter_turn, h->rotary->x[1]->shape.size[1]));

    x = onnx_reshape(g, x, 2, row);
    x = onnx_binary(g, "Mul", x, rotary_table(t, h, 0));
    turned = onnx_reshape(g, turned, 2, row);
    turned = onnx_binary(g, "Mul", turned, rotary_table(t, h, 1));
    return onnx_binary(g, "Add", x, turned);
}

enum { QUERIES, KEYS, VALUES };

/* One part of qkv as batch × key heads × positions × width; the query heads of a group
 * follow each other along the positions.  The queries are scaled, which is cheaper than
 * scaling the scores. */
static onnx_value split(onnx_translator *t, const heads *h, onnx_value qkv, size_t part)
{
    const size_t count = part == QUERIES ? h->o->heads : h->kv_heads;
    const size_t first = part == QUERIES ? 0 : h->o->heads + (part - KEYS) * count;
    const int64_t positions = (int64_t)h->positions, width = (int64_t)h->width;
    const int64_t group = (int64_t)(count / h->kv_heads);
    const bool rotates = h->rotary && part != VALUES;
    onnx_graph *g = t->out;
    onnx_value x = onnx_slice(g, qkv, 1, first * h->width, count * h->width);

    if (part == QUERIES) x = onnx_with(g, "Mul", x, tally_attend_scale(h->o, h->width));
    x = onnx_reshape(g, x, 4, (int64_t[]){-1, positions, (int64_t)count, width});
    x = onnx_permute(g, x, 4, (int64_t[]){0, 2, 1, 3});
    if (rotates) x = rotate(t, h, x);
    if (!rotates && group == 1) return x;
    return onnx_reshape(
        g, x, 4, (int64_t[]){-1, (int64_t)h->kv_heads, group * positions, width});
}

/* 0 where a query sees a key, for each head of a group; exp(-1e9) is 0. */
static onnx_value causal_mask(onnx_translator *t, const heads *h)
{
    const size_t group = h->o->heads / h->kv_heads, n = h->positions;
    tally_node *mask = tally_spread(t->g, tally_constant(t->g, 0),
                                    tally_shape_of(3, (size_t[]){group, n, n}));

    mask = tally_apply(t->g, &tally_op_lower,
                       &(tally_lower_options){-1e9, h->o->window}, 1, &mask);
    mask = tally_reshape(t->g, mask, tally_shape_of(2, (size_t[]){group * n, n}));
    return onnx_get(t, mask, ONNX_PLAIN);
}

/* Whether a node rotates all queries and keys, and nothing else. */
static bool is_rotary(const tally_node *n, const heads *h)
{
    const tally_rotate_options *o = n->options;

    return tally_node_is(n, &tally_op_rotate) && o->head == h->width &&
           o->count == (h->o->heads + h->kv_heads) * h->width;
}

bool onnx_write_attend(onnx_translator *t, tally_node *n)
{
    const tally_attend_options *o = n->options;
    heads h = {o, n->shape.size[1], n->shape.size[2] / o->heads,
               tally_attend_kv_heads(o)};
    const int64_t by_head[] = {-1, (int64_t)o->heads, (int64_t)h.positions,
                               (int64_t)h.width};
    onnx_graph *g = t->out;

    if (n->operands != 1) return t->texts && onnx_write_text_attention(t, n);
    if (is_rotary(n->x[0], &h)) h.rotary = n->x[0];
    const onnx_value qkv =
        onnx_get(t, h.rotary ? h.rotary->x[0] : n->x[0], ONNX_MATRIX);
    const onnx_value q = split(t, &h, qkv, QUERIES), k = split(t, &h, qkv, KEYS),
                     v = split(t, &h, qkv, VALUES);
    onnx_value y =
        onnx_binary(g, "MatMul", q, onnx_permute(g, k, 4, (int64_t[]){0, 1, 3, 2}));

    if (o->cap > 0) {
        y = onnx_with(g, "Mul", y, 1 / o->cap);
        y = onnx_binary(g, "Mul", onnx_unary(g, "Tanh", y), onnx_scalar(g, o->cap));
    }
    if (!o->bidirectional) y = onnx_binary(g, "Add", y, causal_mask(t, &h));
    y = onnx_binary(g, "MatMul", onnx_along(g, "Softmax", 3, 1, &y), v);
    if (h.kv_heads < o->heads) y = onnx_reshape(g, y, 4, by_head);
    y = onnx_permute(g, y, 4, (int64_t[]){0, 2, 1, 3});
    y = onnx_reshape(g, y, 2, (int64_t[]){-1, (int64_t)n->shape.size[2]});
    return onnx_set(t, n, y, ONNX_MATRIX);
}
