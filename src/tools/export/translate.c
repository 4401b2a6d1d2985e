/* translate.c — walks a Tally graph, and keeps track of the layout of each ONNX value. */

#include "tools/export/translate.h"

#include "model/net.h"

#include <stdlib.h>
#include <string.h>

/* Other operations, except views, are expanded by their definition. */
static const struct {
    const tally_operation *op;
    onnx_writer *write;
} writers[] = {
    {&tally_op_add,        onnx_write_add       },
    {&tally_op_mul,        onnx_write_mul       },
    {&tally_op_times,      onnx_write_times     },
    {&tally_op_plus,       onnx_write_plus      },
    {&tally_op_power,      onnx_write_power     },
    {&tally_op_exp,        onnx_write_exp       },
    {&tally_op_log,        onnx_write_log       },
    {&tally_op_tanh,       onnx_write_tanh      },
    {&tally_op_erf,        onnx_write_erf       },
    {&tally_op_positive,   onnx_write_positive  },
    {&tally_op_matmul,     onnx_write_matmul    },
    {&tally_op_sum_over,   onnx_write_sum_over  },
    {&tally_op_top,        onnx_write_top       },
    {&tally_op_spread,     onnx_write_spread    },
    {&tally_op_ranks_sum,  onnx_write_reshape   },
    {&tally_op_permute,    onnx_write_permute   },
    {&tally_op_slice,      onnx_write_slice     },
    {&tally_op_pad,        onnx_write_pad       },
    {&tally_op_row_count,  onnx_write_row_count },
    {&tally_op_convolve,   onnx_write_convolve  },
    {&tally_op_max_pool,   onnx_write_max_pool  },
    {&tally_op_avg_pool,   onnx_write_avg_pool  },
    {&tally_op_layer_norm, onnx_write_layer_norm},
    {&tally_op_group_norm, onnx_write_group_norm},
    {&tally_op_gather,     onnx_write_gather    },
    {&tally_op_attend,     onnx_write_attend    },
};

static onnx_writer *writer_of(const tally_node *n)
{
    if (n->op && n->op->is_view) return onnx_write_reshape;
    for (size_t i = 0; i < sizeof writers / sizeof *writers; i++)
        if (tally_node_is(n, writers[i].op)) return writers[i].write;
    return NULL;
}

bool onnx_operation_is(const tally_node *n, const char *name, size_t length)
{
    return n->op && strncmp(n->op->about.name, name, length) == 0 &&
           n->op->about.name[length] == '\0' && writer_of(n);
}

/* ---- entries ---- */

static bool reserve(onnx_translator *t)
{
    if (t->g->count <= t->capacity) return true;
    const size_t capacity = 2 * t->g->count;
    onnx_entry **grown = realloc(t->entries, capacity * sizeof(onnx_entry *));

    if (!grown) return false;
    memset(grown + t->capacity, 0, (capacity - t->capacity) * sizeof(onnx_entry *));
    t->entries = grown;
    t->capacity = capacity;
    return true;
}

static bool is_constant(onnx_translator *t, tally_node *n)
{
    if (n->shape.set || tally_node_is(n, &tally_op_row_count) ||
        tally_node_is(n, &tally_op_weight))
        return false;
    for (size_t i = 0; i < n->operands; i++)
        if (!onnx_entry_of(t, n->x[i])->is_constant) return false;
    return true;
}

onnx_entry *onnx_entry_of(onnx_translator *t, tally_node *n)
{
    if (t->g->status) return &t->failed;
    if (n->number < t->capacity && t->entries[n->number]) return t->entries[n->number];
    onnx_entry *e = reserve(t) ? calloc(1, sizeof *e) : NULL;

    if (!e) {
        tally_graph_refuse(t->g, TALLY_MEMORY, "no memory for node %zu", n->number);
        return &t->failed;
    }
    t->entries[n->number] = e;
    e->is_constant = is_constant(t, n);
    return e;
}

void onnx_translator_close(onnx_translator *t)
{
    for (size_t i = 0; i < t->capacity; i++) {
        if (t->entries[i]) free(t->entries[i]->folded);
        free(t->entries[i]);
    }
    free(t->entries);
}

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

/* That of the first operand with samples, if the other one can follow it. */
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

static void expand(onnx_translator *t, tally_node *y)
{
    tally_node *to[TALLY_RESULTS_MOST] = {NULL};

    y->op->define(t->g, y, to);
    for (size_t k = 0; k < TALLY_RESULTS_MOST; k++)
        if (to[k] && to[k] != &y[k]) onnx_entry_of(t, &y[k])->definition = to[k];
}

tally_node *onnx_resolve(onnx_translator *t, tally_node *n)
{
    const onnx_entry *e = onnx_entry_of(t, n);

    if (t->g->status || writer_of(n) || !n->op->define) return n;
    if (!e->definition) expand(t, n - n->result);
    return e->definition ? onnx_resolve(t, e->definition) : n;
}

static bool write_samples(onnx_translator *t, tally_node *n)
{
    if (n->op != &tally_leaf_input ||
        ((const tally_leaf *)n->options)->slot != NET_SAMPLES)
        return false;
    onnx_set(t, n, t->samples, ONNX_PLAIN);
    onnx_entry_of(t, n)->first_shape = tally_rows_of(1, &t->features);
    return true;
}

onnx_entry *onnx_translate(onnx_translator *t, tally_node *n)
{
    n = onnx_resolve(t, n);
    onnx_entry *e = onnx_entry_of(t, n);

    if (t->g->status || e->is_written || e->is_constant) return e;
    onnx_writer *write = writer_of(n);
    if (!write_samples(t, n) && !onnx_write_pattern(t, n) && !(write && write(t, n)))
        tally_graph_refuse(
            t->g, TALLY_UNSUPPORTED,
            "operation %s has no ONNX operator and no definition in other "
            "operations; export the model as .safetensors",
            n->op->about.name);
    return e;
}
