/* translate.c — walks a Tally graph, and keeps track of the layout of each ONNX value. */

#include "tools/export/translate.h"

#include "model/net.h"

#include <string.h>

/* ---- layouts ---- */

/* Vectors and scalars that are broadcast over a tensor follow its layout. */
static tally_shape shape_in(const tally_shape *s, onnx_layout layout)
{
    const size_t values = tally_shape_values(s), *size = s->size;

    if (s->count == 0) return tally_shape_of(1, &values);
    if (layout == ONNX_PLAIN) return *s;
    if (!s->set)
        return tally_shape_of(layout == ONNX_NCHW && values > 1 ? 3 : 1,
                              (size_t[]){values, 1, 1});
    if (layout == ONNX_NCHW)
        return (tally_shape){
            4, {size[0], size[3], size[1], size[2]},
             s->set
        };
    return (tally_shape){
        2, {values / size[s->count - 1], size[s->count - 1]},
         s->set
    };
}

/* With one channel or one pixel, NCHW has the row-major order too. */
static bool is_transposed(const tally_shape *s, onnx_layout layout)
{
    return layout == ONNX_NCHW && s->size[3] > 1 && s->size[1] * s->size[2] > 1;
}

static onnx_value reshape(onnx_translator *t, onnx_value v, const tally_shape *from,
                          const tally_shape *to)
{
    int64_t sizes[TALLY_SHAPE_MOST];

    if (tally_shape_equal(from, to)) return v;
    for (size_t i = 0; i < to->count; i++)
        sizes[i] = i == 0 && to->set ? -1 : (int64_t)to->size[i];
    return onnx_reshape(t->out, v, to->count, sizes);
}

static onnx_value convert(onnx_translator *t, tally_node *n, const onnx_entry *e,
                          onnx_layout layout)
{
    const tally_shape to = shape_in(&n->shape, layout);

    if (is_transposed(&n->shape, layout) == is_transposed(&n->shape, e->layout))
        return reshape(t, e->first, &e->first_shape, &to);
    if (layout == ONNX_NCHW)
        return onnx_permute(t->out, onnx_get(t, n, ONNX_PLAIN), 4,
                            (int64_t[]){0, 3, 1, 2});
    if (layout == ONNX_PLAIN)
        return onnx_permute(t->out, e->first, 4, (int64_t[]){0, 2, 3, 1});
    return reshape(t, onnx_get(t, n, ONNX_PLAIN), &n->shape, &to);
}

static onnx_value get_constant(onnx_translator *t, tally_node *n, onnx_layout layout)
{
    const tally_shape to = shape_in(&n->shape, layout),
                      plain = shape_in(&n->shape, ONNX_PLAIN);

    if (layout != ONNX_PLAIN && tally_shape_equal(&to, &plain))
        return onnx_get(t, n, ONNX_PLAIN);
    return onnx_initializer(t, n, &to);
}

onnx_value onnx_get(onnx_translator *t, tally_node *n, onnx_layout layout)
{
    n = onnx_resolve(t, n);
    onnx_entry *e = onnx_translate(t, n);

    if (!t->g->status && !e->as[layout].name[0])
        e->as[layout] =
            e->is_constant ? get_constant(t, n, layout) : convert(t, n, e, layout);
    return e->as[layout];
}

onnx_value onnx_get_reshaped(onnx_translator *t, tally_node *n, size_t count,
                             const int64_t *shape)
{
    const onnx_entry *e = onnx_translate(t, n);
    const bool direct = e->is_written && !is_transposed(&n->shape, e->layout);

    return onnx_reshape(t->out, direct ? e->first : onnx_get(t, n, ONNX_PLAIN), count,
                        shape);
}

bool onnx_set(onnx_translator *t, tally_node *n, onnx_value v, onnx_layout layout)
{
    onnx_entry *e = onnx_entry_of(t, n);

    e->is_written = true;
    e->first = v;
    e->first_shape = shape_in(&n->shape, layout);
    e->layout = layout;
    return true;
}

/* Nothing is written: the reader reshapes once, to what it needs. */
bool onnx_write_reshape(onnx_translator *t, tally_node *n)
{
    tally_node *x = n->x[0];
    const onnx_entry *from = onnx_translate(t, x);
    const bool direct = !is_transposed(&x->shape, from->layout);
    const tally_shape stored = direct ? from->first_shape : x->shape,
                      matrix = shape_in(&n->shape, ONNX_MATRIX);

    onnx_set(t, n, direct ? from->first : onnx_get(t, x, ONNX_PLAIN),
             n->shape.set && tally_shape_equal(&stored, &matrix) ? ONNX_MATRIX
                                                                 : ONNX_PLAIN);
    onnx_entry_of(t, n)->first_shape = stored;
    return true;
}

/* ---- elementwise operators ---- */

/* Whether x is broadcast over y in that layout as it is in the plain one. */
static bool broadcasts(onnx_translator *t, tally_node *x, const tally_shape *y,
                       onnx_layout layout)
{
    const tally_shape *s = &x->shape;

    if (onnx_entry_of(t, x)->is_constant)
        return s->count == 0 || tally_shape_values(s) == s->size[s->count - 1];
    if (!s->set || s->count != y->count) return false;
    return layout == ONNX_NCHW ||
           memcmp(s->size, y->size, (s->count - 1) * sizeof *s->size) == 0;
}

/* The layout of the first operand with samples, if the other one can follow it. */
static onnx_layout choose_layout(onnx_translator *t, const tally_node *n, size_t count,
                                 tally_node *const *x)
{
    const onnx_layout layout =
        onnx_translate(t, x[x[0]->shape.set ? 0 : count - 1])->layout;

    for (size_t i = 0; i < count; i++)
        if (!broadcasts(t, x[i], &n->shape, layout)) return ONNX_PLAIN;
    return layout;
}

bool onnx_elementwise(onnx_translator *t, tally_node *n, const char *type, size_t count,
                      tally_node *const *x, const onnx_attribute *attributes)
{
    const onnx_layout layout = choose_layout(t, n, count, x);
    onnx_value operands[2];

    for (size_t i = 0; i < count; i++)
        operands[i] = onnx_get(t, x[i], layout);
    return onnx_set(t, n, onnx_apply(t->out, type, count, operands, attributes),
                    layout);
}

/* ---- the walk ---- */

static bool write_samples(onnx_translator *t, tally_node *n)
{
    const size_t slot =
        n->op == &tally_leaf_input ? ((const tally_leaf *)n->options)->slot : NET_SLOTS;

    if (slot != NET_SAMPLES && !(slot == NET_POSITIONS && t->texts)) return false;
    onnx_set(t, n, slot == NET_SAMPLES ? t->samples : t->texts->positions, ONNX_PLAIN);
    onnx_entry_of(t, n)->first_shape = tally_rows_of(1, &t->features);
    return true;
}

onnx_entry *onnx_translate(onnx_translator *t, tally_node *n)
{
    n = onnx_resolve(t, n);
    onnx_entry *e = onnx_entry_of(t, n);

    if (t->g->status || e->is_written || e->is_constant) return e;
    onnx_writer *write = t->writer_of(n);
    if (!write_samples(t, n) && !t->write_pattern(t, n) && !(write && write(t, n)))
        tally_graph_refuse(
            t->g, TALLY_UNSUPPORTED,
            "operation %s has no ONNX operator and no definition in other "
            "operations; export the model as .safetensors",
            n->op->about.name);
    return e;
}
