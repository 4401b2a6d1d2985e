/* layers.c — each layer of a net as nodes of ONNX.
 *
 * Images are transposed before they are flattened, so that every vector and every weight has
 * the order that it has in Tally.  Layers that act only in training have no node. */

#include "tools/export/layers.h"

#include "model/layer/option.h"
#include "model/layer/sliding.h"
#include "model/net.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- options and tensors ---- */

static const void *find(const export_layer *e, const char *name)
{
    return tally_layer_option(e->l, name);
}

uint64_t export_count(const export_layer *e, const char *name)
{
    return *(const uint64_t *)find(e, name);
}

double export_real(const export_layer *e, const char *name)
{
    return *(const double *)find(e, name);
}

bool export_flag(const export_layer *e, const char *name)
{
    return *(const bool *)find(e, name);
}

static size_t place_of(const export_layer *e, size_t i)
{
    const tally_layer *l = e->l;

    return i < l->tensors
               ? l->first_tensor + i
               : e->tensors->model.weights + l->first_buffer + i - l->tensors;
}

static float *copy(const export_layer *e, const tally_torch_tensor *t)
{
    float *v = calloc(t->own->span.count + 1, sizeof *v);

    e->g->constants.failed |= !v;
    for (size_t i = 0; v && i < t->own->span.count; i++)
        v[i] = (float)t->at[i];
    return v;
}

float *export_values(const export_layer *e, size_t i, size_t *count)
{
    const tally_torch_tensor *t = &e->tensors->model.tensors[place_of(e, i)];

    *count = t->own->span.count;
    return copy(e, t);
}

static onnx_value write_tensor(const export_layer *e, size_t place)
{
    const tally_torch_tensor *t = &e->tensors->model.tensors[place];
    onnx_value v;

    snprintf(v.name, sizeof v.name, "%s", t->name);
    if (e->tensors->written[place]) return v;
    e->tensors->written[place] = true;
    float *values = copy(e, t);
    if (values) v = onnx_constant(e->g, t->name, t->dimensions, t->shape, values);
    free(values);
    return v;
}

onnx_value export_tensor(const export_layer *e, size_t i)
{
    return write_tensor(e, place_of(e, i));
}

/* ---- shapes ---- */

onnx_value export_places(const export_layer *e, onnx_value x)
{
    const tally_shape *s = &e->l->from;

    if (s->count < 4) return x;
    x = onnx_permute(e->g, x, 4, (int64_t[]){0, 2, 3, 1});
    return onnx_reshape(e->g, x, 2, (int64_t[]){-1, (int64_t)s->size[3]});
}

onnx_value export_together(const export_layer *e, onnx_value x)
{
    const tally_shape *s = &e->l->to;

    if (s->count < 4) return x;
    x = onnx_reshape(
        e->g, x, 4,
        (int64_t[]){-1, (int64_t)s->size[1], (int64_t)s->size[2], (int64_t)s->size[3]});
    return onnx_permute(e->g, x, 4, (int64_t[]){0, 3, 1, 2});
}

onnx_value export_flat(onnx_graph *g, onnx_value x, const tally_shape *s)
{
    if (s->count == 2) return x;
    if (s->count == 4 && s->size[3] > 1 && s->size[1] * s->size[2] > 1)
        x = onnx_permute(g, x, 4, (int64_t[]){0, 2, 3, 1});
    return onnx_reshape(g, x, 2, (int64_t[]){-1, (int64_t)tally_shape_values(s)});
}

static onnx_value flatten(const export_layer *e)
{
    return export_flat(e->g, e->x, &e->l->from);
}

/* ---- products ---- */

onnx_value export_affine(const export_layer *e, onnx_value x, size_t i, bool has_bias)
{
    onnx_value w = export_tensor(e, i), b = w;

    if (has_bias) b = export_tensor(e, i + 1);
    return onnx_affine(e->g, x, w, has_bias ? &b : NULL);
}

static onnx_value dense(const export_layer *e)
{
    return export_affine(e, flatten(e), 0, true);
}

/* The matrix itself: a direction times its length. */
static onnx_value weight_norm(const export_layer *e)
{
    size_t n, rows, in = e->l->in;
    float *v = export_values(e, 0, &n), *length = export_values(e, 1, &rows);
    onnx_value b = export_tensor(e, 2), w = b;

    for (size_t i = 0; v && length && i < rows; i++) {
        double sum = 0;

        for (size_t k = 0; k < in; k++)
            sum += (double)v[i * in + k] * (double)v[i * in + k];
        for (size_t k = 0; k < in; k++)
            v[i * in + k] =
                (float)((double)v[i * in + k] * (double)length[i] / sqrt(sum));
    }
    if (v) w = onnx_constant(e->g, NULL, 2, (size_t[]){rows, in}, v);
    free(v);
    free(length);
    return onnx_affine(e->g, flatten(e), w, &b);
}

static onnx_value gelu(const export_layer *e, onnx_value x, bool by_tanh)
{
    onnx_graph *g = e->g;
    onnx_value inner = x;

    if (by_tanh) {
        onnx_value cube = onnx_binary(g, "Mul", x, onnx_binary(g, "Mul", x, x));

        inner = onnx_binary(g, "Add", x,
                            onnx_binary(g, "Mul", cube, onnx_scalar(g, 0.044715)));
    }
    inner = onnx_binary(g, "Mul", inner,
                        onnx_scalar(g, by_tanh ? sqrt(2 / acos(-1)) : sqrt(0.5)));
    inner = onnx_unary(g, by_tanh ? "Tanh" : "Erf", inner);
    inner = onnx_binary(g, "Add", inner, onnx_scalar(g, 1));
    return onnx_binary(g, "Mul", onnx_binary(g, "Mul", x, inner), onnx_scalar(g, 0.5));
}

static onnx_value linear(const export_layer *e)
{
    onnx_value x = export_places(e, e->x);

    if (e->l->shared) /* the table of an embedding */
        x = onnx_affine(e->g, x, write_tensor(e, e->l->shared - 1), NULL);
    else
        x = export_affine(e, x, 0, export_flag(e, "bias"));
    if (export_flag(e, "gelu")) x = gelu(e, x, false);
    return export_together(e, x);
}

/* ---- windows ---- */

/* The attributes of a window; returns what is behind them. */
static onnx_attribute *describe(const tally_sliding *s, onnx_attribute *a)
{
    const int64_t pad[] = {(int64_t)s->pad[0], (int64_t)s->pad[1]};

    *a++ = (onnx_attribute){
        .name = "kernel_shape",
        .count = 2,
        .at = {(int64_t)s->size[0], (int64_t)s->size[1]}
    };
    *a++ = (onnx_attribute){
        .name = "strides",
        .count = 2,
        .at = {(int64_t)s->stride[0], (int64_t)s->stride[1]}
    };
    *a++ = (onnx_attribute){
        .name = "pads", .count = 4, .at = {pad[0], pad[1], pad[0], pad[1]}
    };
    return a;
}

static onnx_value conv(const export_layer *e)
{
    onnx_attribute a[6] = {{0}}, *more;
    tally_sliding s;
    bool bias = export_flag(e, "bias");
    const onnx_value all[] = {e->x, export_tensor(e, 0),
                              bias ? export_tensor(e, 1) : e->x};

    tally_layer_slide(e->l,
                      (tally_sliding_sizes){find(e, "size"), find(e, "stride"),
                                            find(e, "pad"), find(e, "dilation")},
                      &s); /* it did fit */
    more = describe(&s, a);
    *more++ = (onnx_attribute){
        .name = "dilations",
        .count = 2,
        .at = {(int64_t)s.dilation[0], (int64_t)s.dilation[1]}
    };
    *more = onnx_int("group", export_count(e, "groups"));
    return onnx_apply(e->g, "Conv", bias ? 3 : 2, all, a);
}

/* size=0 is the whole picture, no stride the size. */
static tally_sliding find_window(const export_layer *e)
{
    tally_sizes size = *(const tally_sizes *)find(e, "size");
    const tally_sizes *stride = find(e, "stride");
    tally_sliding s;

    for (size_t i = 0; i < size.count; i++)
        if (size.at[i] == 0)
            size = (tally_sizes){
                2, {e->l->from.size[1], e->l->from.size[2]}
            };
    tally_layer_slide(e->l,
                      (tally_sliding_sizes){&size, stride->count ? stride : &size,
                                            find(e, "pad"), NULL},
                      &s); /* it did fit */
    return s;
}

static onnx_value max_pool(const export_layer *e)
{
    tally_sliding s = find_window(e);
    onnx_attribute a[4] = {{0}};

    describe(&s, a);
    return onnx_apply(e->g, "MaxPool", 1, &e->x, a);
}

/* Zeros that count are put there first: readers differ in what they take them for. */
static onnx_value avg_pool(const export_layer *e)
{
    tally_sliding s = find_window(e);
    const int64_t down = (int64_t)s.pad[0], right = (int64_t)s.pad[1];
    onnx_attribute a[4] = {{0}};
    onnx_value x = e->x;

    if (!export_flag(e, "inside") && (down || right)) {
        const int64_t zeros[] = {0, 0, down, right, 0, 0, down, right};

        x = onnx_binary(e->g, "Pad", x, onnx_integers(e->g, 8, zeros));
        s.pad[0] = s.pad[1] = 0;
    }
    describe(&s, a);
    return onnx_apply(e->g, "AveragePool", 1, &x, a);
}

/* ---- value by value ---- */

static onnx_value same(const export_layer *e)
{
    return e->x;
}

static onnx_value residual(const export_layer *e)
{
    return onnx_binary(e->g, "Add", e->x, e->also);
}

static onnx_value relu(const export_layer *e)
{
    return onnx_unary(e->g, "Relu", e->x);
}

static onnx_value leaky_relu(const export_layer *e)
{
    const onnx_attribute a[] = {onnx_real("alpha", export_real(e, "slope")), {0}};

    return onnx_apply(e->g, "LeakyRelu", 1, &e->x, a);
}

static onnx_value tanh_(const export_layer *e)
{
    return onnx_unary(e->g, "Tanh", e->x);
}

static onnx_value sigmoid(const export_layer *e)
{
    return onnx_unary(e->g, "Sigmoid", e->x);
}

static onnx_value gelu_(const export_layer *e)
{
    return gelu(e, e->x, *(const int *)find(e, "form") == 1);
}

static onnx_value silu(const export_layer *e)
{
    return onnx_binary(e->g, "Mul", e->x, sigmoid(e));
}

static onnx_value softplus(const export_layer *e)
{
    return onnx_unary(e->g, "Softplus", e->x);
}

static onnx_value step(const export_layer *e)
{
    return onnx_unary(e->g, "Relu", onnx_unary(e->g, "Sign", e->x));
}

/* ---- all of them ---- */

static const struct {
    const char *kind;
    export_writer *write;
} writers[] = {
    {"dense",            dense              },
    {"conv",             conv               },
    {"max_pool",         max_pool           },
    {"avg_pool",         avg_pool           },
    {"flatten",          flatten            },
    {"batch_norm",       export_batch_norm  },
    {"layer_norm",       export_layer_norm  },
    {"group_norm",       export_group_norm  },
    {"batch_renorm",     export_batch_renorm},
    {"weight_norm",      weight_norm        },
    {"dropout",          same               },
    {"stochastic_depth", same               },
    {"embedding",        export_embedding   },
    {"linear",           linear             },
    {"attention",        export_attention   },
    {"branch",           same               },
    {"residual",         residual           },
    {"relu",             relu               },
    {"leaky_relu",       leaky_relu         },
    {"tanh",             tanh_              },
    {"sigmoid",          sigmoid            },
    {"gelu",             gelu_              },
    {"silu",             silu               },
    {"softplus",         softplus           },
    {"step",             step               },
};

tally_status export_layer_write(const export_layer *e, onnx_value *y)
{
    for (size_t i = 0; i < sizeof writers / sizeof *writers; i++) {
        if (!tally_layer_is(e->l, writers[i].kind)) continue;
        *y = writers[i].write(e);
        return TALLY_OK;
    }
    return TALLY_FAIL(
        UNSUPPORTED,
        "layer %s has no form in ONNX yet: export the model as .safetensors",
        e->l->name);
}
