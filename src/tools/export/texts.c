/* texts.c — layers that read texts, as nodes of ONNX.
 *
 * A token finds its vector by a product with 1 at its number and 0 elsewhere: numbers are all
 * that the smallest readers, such as OpenCV's, take for an input.  It costs as much as the
 * last layer, which is as wide.
 *
 *     one(x)[k] = relu(1 - |x - k|)      at each place
 *     y = one(x) W + P */

#include "tools/export/layers.h"

#include <math.h>
#include <stdlib.h>

onnx_value export_embedding(const export_layer *e)
{
    size_t tokens = (size_t)export_count(e, "tokens");
    int64_t places = (int64_t)e->l->to.size[1], width = (int64_t)e->l->to.size[2];
    onnx_graph *g = e->g;
    float *v = calloc(tokens + 1, sizeof *v);
    onnx_value x = onnx_reshape(g, e->x, 2, (int64_t[]){-1, 1}), less = x, one = x;

    g->constants.failed |= !v;
    for (size_t k = 0; v && k < tokens; k++)
        v[k] = 1;
    if (v) one = onnx_constant(g, NULL, 2, (size_t[]){tokens, 1}, v);
    for (size_t k = 0; v && k < tokens; k++)
        v[k] = -(float)k;
    if (v) less = onnx_constant(g, NULL, 1, &tokens, v);
    free(v);
    x = onnx_unary(g, "Abs", onnx_affine(g, x, one, &less));
    x = onnx_binary(g, "Add", onnx_binary(g, "Mul", x, onnx_scalar(g, -1)),
                    onnx_scalar(g, 1));
    x = onnx_binary(g, "MatMul", onnx_unary(g, "Relu", x), export_tensor(e, 0));
    if (!export_flag(e, "places")) return x;
    x = onnx_reshape(g, x, 3, (int64_t[]){-1, places, width});
    x = onnx_binary(g, "Add", x, export_tensor(e, 1));
    return onnx_reshape(g, x, 2, (int64_t[]){-1, width});
}

/* ---- attention ---- */

/* Sizes of a head. */
typedef struct head {
    size_t places, count, width;
} head;

/* A matrix of the graph, f of row and column. */
static onnx_value tabulate(const export_layer *e, size_t rows, size_t columns,
                           double (*f)(size_t row, size_t column, size_t columns))
{
    float *v = calloc(rows * columns + 1, sizeof *v);
    onnx_value table = e->x;

    e->g->constants.failed |= !v;
    for (size_t i = 0; v && i < rows * columns; i++)
        v[i] = (float)f(i / columns, i % columns, columns);
    if (v) table = onnx_constant(e->g, NULL, 2, (size_t[]){rows, columns}, v);
    free(v);
    return table;
}

/* What stands later is not read: e^-1e9 is 0. */
static double later(size_t place, size_t other, size_t places)
{
    (void)places;
    return other > place ? -1e9 : 0;
}

static double angle(size_t place, size_t i, size_t width)
{
    return (double)place * pow(1e4, -2.0 * (double)(i % (width / 2)) / (double)width);
}

static double cosine(size_t place, size_t i, size_t width)
{
    return cos(angle(place, i, width));
}

static double sine(size_t place, size_t i, size_t width)
{
    return sin(angle(place, i, width));
}

/* (a, b) -> (-b, a) of two halves, as a matrix on the right. */
static double quarter(size_t row, size_t column, size_t width)
{
    if (row == column + width / 2) return -1;
    return column == row + width / 2 ? 1 : 0;
}

/* x cos + (x turned by a right angle) sin: graph/op/rotate.c.  The places of a head stand in
 * one row meanwhile: readers multiply rows by a vector, and not all by a matrix. */
static onnx_value rotate(const export_layer *e, const head *h, onnx_value x)
{
    const int64_t places = (int64_t)h->places, width = (int64_t)h->width,
                  all = places * width;
    const int64_t row[] = {-1, all};
    onnx_graph *g = e->g;
    onnx_value c = tabulate(e, h->places, h->width, cosine),
               s = tabulate(e, h->places, h->width, sine),
               turned = onnx_binary(g, "MatMul", x,
                                    tabulate(e, h->width, h->width, quarter));

    x = onnx_binary(g, "Mul", onnx_reshape(g, x, 2, row), onnx_reshape(g, c, 1, &all));
    turned = onnx_binary(g, "Mul", onnx_reshape(g, turned, 2, row),
                         onnx_reshape(g, s, 1, &all));
    return onnx_reshape(g, onnx_binary(g, "Add", x, turned), 4,
                        (int64_t[]){-1, (int64_t)h->count, places, width});
}

/* Queries, keys or values, which are part 0, 1 or 2 of all: rows × heads × places × width.
 * Queries are divided by the root of that width here, in place of all scores. */
static onnx_value take(const export_layer *e, const head *h, onnx_value all, int part)
{
    const int64_t width = (int64_t)(h->count * h->width);
    const int64_t first = part * width, end = first + width, axis = 1;
    const onnx_value cut[] = {all, onnx_integers(e->g, 1, &first),
                              onnx_integers(e->g, 1, &end),
                              onnx_integers(e->g, 1, &axis)};
    onnx_value x = onnx_apply(e->g, "Slice", 4, cut, NULL);

    if (part == 0)
        x = onnx_binary(e->g, "Mul", x, onnx_scalar(e->g, 1 / sqrt((double)h->width)));

    x = onnx_reshape(
        e->g, x, 4,
        (int64_t[]){-1, (int64_t)h->places, (int64_t)h->count, (int64_t)h->width});
    x = onnx_permute(e->g, x, 4, (int64_t[]){0, 2, 1, 3});
    return part < 2 && export_flag(e, "rotary") ? rotate(e, h, x) : x;
}

onnx_value export_attention(const export_layer *e)
{
    const onnx_attribute last[] = {onnx_int("axis", 3), {0}};
    const tally_shape *s = &e->l->from;
    size_t heads = (size_t)export_count(e, "heads");
    const head h = {s->size[1], heads, s->size[2] / heads};
    onnx_graph *g = e->g;
    onnx_value all = export_affine(e, e->x, 0, true);
    onnx_value q = take(e, &h, all, 0), k = take(e, &h, all, 1),
               v = take(e, &h, all, 2);

    k = onnx_permute(g, k, 4, (int64_t[]){0, 1, 3, 2});
    onnx_value score = onnx_binary(g, "MatMul", q, k);
    score = onnx_binary(g, "Add", score, tabulate(e, h.places, h.places, later));
    onnx_value y =
        onnx_binary(g, "MatMul", onnx_apply(g, "Softmax", 1, &score, last), v);
    y = onnx_permute(g, y, 4, (int64_t[]){0, 2, 1, 3});
    y = onnx_reshape(g, y, 2, (int64_t[]){-1, (int64_t)s->size[2]});
    return export_affine(e, y, 2, true);
}
