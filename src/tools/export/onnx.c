/* onnx.c — an ONNX graph, written node by node.
 *
 *     ModelProto -> GraphProto -> NodeProto ..., TensorProto ..., ValueInfoProto ...
 *
 * Operators are of opset 11, which runtimes of 2019 and later know.  The field numbers are
 * those of github.com/onnx/onnx/blob/main/onnx/onnx.proto.  Protocol Buffers limit
 * a file to 2 GiB. */

#include "tools/export/onnx.h"

#include "tally/tally.h"

#include "base/allocation.h"
#include "base/file.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { IR_VERSION = 6, OPSET = 11 };

enum {
    MODEL_IR = 1,
    MODEL_PRODUCER,
    MODEL_VERSION,
    MODEL_GRAPH = 7,
    MODEL_OPSET,
    MODEL_METADATA = 14
};

enum { OPSET_VERSION = 2 };

enum { PAIR_KEY = 1, PAIR_VALUE };

enum { GRAPH_NODE = 1, GRAPH_NAME, GRAPH_CONSTANT = 5, GRAPH_INPUT = 11, GRAPH_OUTPUT };

enum { NODE_INPUT = 1, NODE_OUTPUT, NODE_NAME, NODE_TYPE, NODE_ATTRIBUTE };

enum {
    ATTRIBUTE_NAME = 1,
    ATTRIBUTE_REAL,
    ATTRIBUTE_INT,
    ATTRIBUTE_INTS = 8,
    ATTRIBUTE_TYPE = 20
};

enum { TENSOR_SIZE = 1, TENSOR_TYPE, TENSOR_NAME = 8, TENSOR_BYTES };

enum {
    INFO_NAME = 1,
    INFO_TYPE,
    TYPE_TENSOR = 1,
    TENSOR_ELEMENT = 1,
    TENSOR_SHAPE,
    SHAPE_SIZE = 1,
    SIZE_VALUE = 1,
    SIZE_NAME
};

static onnx_value name_next(onnx_graph *g, const char *what)
{
    onnx_value v;

    snprintf(v.name, sizeof v.name, "%.60s/%.40s%zu", g->scope, what, ++g->number);
    return v;
}

/* ---- nodes ---- */

onnx_attribute onnx_real(const char *name, double value)
{
    return (onnx_attribute){.name = name, .type = ONNX_ATTRIBUTE_FLOAT, .real = value};
}

onnx_attribute onnx_int(const char *name, size_t value)
{
    return (onnx_attribute){name, ONNX_ATTRIBUTE_INT, 1, {(int64_t)value}};
}

onnx_attribute onnx_ints(const char *name, size_t count, const int64_t *values)
{
    onnx_attribute a = {.name = name, .type = ONNX_ATTRIBUTE_INTS, .count = count};

    memcpy(a.at, values, count * sizeof *values);
    return a;
}

static void add_attribute(tally_strbuf *node, const onnx_attribute *a)
{
    const unsigned field =
        a->type == ONNX_ATTRIBUTE_INT ? ATTRIBUTE_INT : ATTRIBUTE_INTS;
    tally_strbuf m = {0};

    protobuf_string(&m, ATTRIBUTE_NAME, a->name);
    if (a->type == ONNX_ATTRIBUTE_FLOAT) protobuf_float(&m, ATTRIBUTE_REAL, a->real);
    for (size_t i = 0; i < a->count; i++)
        protobuf_varint(&m, field, a->at[i]);
    protobuf_varint(&m, ATTRIBUTE_TYPE, a->type);
    protobuf_nest(node, NODE_ATTRIBUTE, &m);
}

static void add_node(onnx_graph *g, const char *type, size_t count, const onnx_value *x,
                     const onnx_attribute *attributes, onnx_value y)
{
    tally_strbuf m = {0};

    for (size_t i = 0; i < count; i++)
        protobuf_string(&m, NODE_INPUT, x[i].name);
    protobuf_string(&m, NODE_OUTPUT, y.name);
    protobuf_string(&m, NODE_NAME, y.name);
    protobuf_string(&m, NODE_TYPE, type);
    for (; attributes && attributes->name; attributes++)
        add_attribute(&m, attributes);
    protobuf_nest(&g->nodes, GRAPH_NODE, &m);
}

onnx_value onnx_apply(onnx_graph *g, const char *type, size_t count,
                      const onnx_value *x, const onnx_attribute *attributes)
{
    onnx_value y = name_next(g, type);

    add_node(g, type, count, x, attributes, y);
    return y;
}

onnx_value onnx_unary(onnx_graph *g, const char *type, onnx_value x)
{
    return onnx_apply(g, type, 1, &x, NULL);
}

onnx_value onnx_binary(onnx_graph *g, const char *type, onnx_value a, onnx_value b)
{
    return onnx_apply(g, type, 2, (onnx_value[]){a, b}, NULL);
}

onnx_value onnx_with(onnx_graph *g, const char *type, onnx_value x, double number)
{
    return onnx_binary(g, type, x, onnx_scalar(g, number));
}

onnx_value onnx_along(onnx_graph *g, const char *type, size_t axis, size_t count,
                      const onnx_value *x)
{
    return onnx_apply(g, type, count, x,
                      (onnx_attribute[]){onnx_int("axis", axis), {0}});
}

onnx_value onnx_cast(onnx_graph *g, onnx_value x, size_t element)
{
    return onnx_apply(g, "Cast", 1, &x,
                      (onnx_attribute[]){onnx_int("to", element), {0}});
}

onnx_value onnx_clip(onnx_graph *g, onnx_value x, double min, double max)
{
    return onnx_apply(g, "Clip", 3,
                      (onnx_value[]){x, onnx_scalar(g, min), onnx_scalar(g, max)},
                      NULL);
}

onnx_value onnx_affine(onnx_graph *g, onnx_value x, onnx_value w, onnx_value b)
{
    const onnx_attribute transposed[] = {onnx_int("transB", 1), {0}};

    return onnx_apply(g, "Gemm", 3, (onnx_value[]){x, w, b}, transposed);
}

/* relu(1 - |x|) */
onnx_value onnx_is_zero(onnx_graph *g, onnx_value x)
{
    x = onnx_unary(g, "Abs", x);
    x = onnx_with(g, "Mul", x, -1);
    return onnx_unary(g, "Relu", onnx_with(g, "Add", x, 1));
}

/* ---- constants ---- */

static onnx_value add_constant(onnx_graph *g, const char *name, int type,
                               size_t dimensions, const size_t *shape,
                               const void *values)
{
    size_t n = type == ONNX_FLOAT ? sizeof(float) : sizeof(int64_t);
    onnx_value v = name_next(g, "constant");
    tally_strbuf m = {0};

    if (name) snprintf(v.name, sizeof v.name, "%s", name);
    for (size_t i = 0; i < dimensions; i++) {
        protobuf_varint(&m, TENSOR_SIZE, (int64_t)shape[i]);
        n *= shape[i];
    }
    protobuf_varint(&m, TENSOR_TYPE, type);
    protobuf_string(&m, TENSOR_NAME, v.name);
    protobuf_bytes(&m, TENSOR_BYTES, values, n);
    protobuf_nest(&g->constants, GRAPH_CONSTANT, &m);
    return v;
}

onnx_value onnx_constant(onnx_graph *g, const char *name, size_t dimensions,
                         const size_t *shape, const float *values)
{
    return add_constant(g, name, ONNX_FLOAT, dimensions, shape, values);
}

onnx_value onnx_filled(onnx_graph *g, size_t count, double value)
{
    TALLY_SCOPED float *v = tally_allocate(count + 1, sizeof *v);

    g->constants.failed |= !v;
    if (!v) return (onnx_value){""};
    for (size_t i = 0; i < count; i++)
        v[i] = (float)value;
    return onnx_constant(g, NULL, 1, &count, v);
}

onnx_value onnx_scalar(onnx_graph *g, double value)
{
    return onnx_filled(g, 1, value);
}

onnx_value onnx_integers(onnx_graph *g, size_t count, const int64_t *values)
{
    return add_constant(g, NULL, ONNX_INT64, 1, &count, values);
}

onnx_value onnx_doubles(onnx_graph *g, size_t count, const double *values)
{
    return add_constant(g, NULL, ONNX_DOUBLE, 1, &count, values);
}

onnx_value onnx_index(onnx_graph *g, int64_t value)
{
    return add_constant(g, NULL, ONNX_INT64, 0, NULL, &value);
}

/* ---- shapes ---- */

onnx_value onnx_reshape(onnx_graph *g, onnx_value x, size_t count, const int64_t *shape)
{
    return onnx_binary(g, "Reshape", x, onnx_integers(g, count, shape));
}

onnx_value onnx_permute(onnx_graph *g, onnx_value x, size_t count, const int64_t *order)
{
    const onnx_attribute a[] = {onnx_ints("perm", count, order), {0}};

    return onnx_apply(g, "Transpose", 1, &x, a);
}

onnx_value onnx_slice(onnx_graph *g, onnx_value x, size_t axis, size_t first,
                      size_t count)
{
    const int64_t range[] = {(int64_t)first, (int64_t)(first + count), (int64_t)axis};
    onnx_value operands[4] = {x};

    for (size_t i = 0; i < 3; i++)
        operands[1 + i] = onnx_integers(g, 1, &range[i]);
    return onnx_apply(g, "Slice", 4, operands, NULL);
}

/* ---- inputs and outputs ---- */

/* A size of 0 is variable, and has the name `axis`. */
static onnx_value add_value_info(onnx_graph *g, unsigned field, const char *name,
                                 int element, const char *axis, size_t dimensions,
                                 const size_t *shape)
{
    tally_strbuf info = {0}, type = {0}, tensor = {0}, sizes = {0}, size = {0};
    onnx_value v;

    protobuf_string(&size, SIZE_NAME, "rows");
    protobuf_nest(&sizes, SHAPE_SIZE, &size);
    for (size_t i = 0; i < dimensions; i++) {
        if (shape[i])
            protobuf_varint(&size, SIZE_VALUE, (int64_t)shape[i]);
        else
            protobuf_string(&size, SIZE_NAME, axis);
        protobuf_nest(&sizes, SHAPE_SIZE, &size);
    }
    protobuf_varint(&tensor, TENSOR_ELEMENT, element);
    protobuf_nest(&tensor, TENSOR_SHAPE, &sizes);
    protobuf_nest(&type, TYPE_TENSOR, &tensor);
    protobuf_string(&info, INFO_NAME, name);
    protobuf_nest(&info, INFO_TYPE, &type);
    protobuf_nest(&g->interface, field, &info);
    snprintf(v.name, sizeof v.name, "%s", name);
    return v;
}

onnx_value onnx_input(onnx_graph *g, const char *name, int element, size_t dimensions,
                      const size_t *shape)
{
    return add_value_info(g, GRAPH_INPUT, name, element, "", dimensions, shape);
}

onnx_value onnx_list_input(onnx_graph *g, const char *name, int element,
                           const char *axis)
{
    return add_value_info(g, GRAPH_INPUT, name, element, axis, 1, &(size_t){0});
}

void onnx_output(onnx_graph *g, onnx_value x, const char *name, int element,
                 size_t dimensions, const size_t *shape)
{
    int64_t sizes[1 + TALLY_DIMENSIONS_MOST] = {-1};

    for (size_t i = 0; i < dimensions; i++)
        sizes[1 + i] = (int64_t)shape[i];
    const onnx_value all[] = {x, onnx_integers(g, 1 + dimensions, sizes)};

    add_node(g, "Reshape", 2, all, NULL,
             add_value_info(g, GRAPH_OUTPUT, name, element, "", dimensions, shape));
}

/* ---- the file ---- */

static void describe(tally_strbuf *m, const char *const *metadata)
{
    tally_strbuf opset = {0};

    protobuf_varint(m, MODEL_IR, IR_VERSION);
    protobuf_string(m, MODEL_PRODUCER, "tally");
    protobuf_string(m, MODEL_VERSION, TALLY_VERSION);
    protobuf_varint(&opset, OPSET_VERSION, OPSET);
    protobuf_nest(m, MODEL_OPSET, &opset);
    for (; *metadata; metadata += 2) {
        tally_strbuf pair = {0};

        protobuf_string(&pair, PAIR_KEY, metadata[0]);
        protobuf_string(&pair, PAIR_VALUE, metadata[1]);
        protobuf_nest(m, MODEL_METADATA, &pair);
    }
}

/* The head ends with the length of the graph, whose pieces follow without a copy. */
static tally_status write_pieces(const onnx_graph *g, const tally_strbuf *head,
                                 size_t inner, const char *path)
{
    const tally_file_piece pieces[] = {
        {head->at,        head->n       },
        {g->interface.at, g->interface.n},
        {g->nodes.at,     g->nodes.n    },
        {g->constants.at, g->constants.n}
    };
    char fresh[TALLY_PATH_MOST];

    if (head->failed || g->interface.failed || g->nodes.failed || g->constants.failed)
        return TALLY_FAIL(MEMORY, "no memory for %s", path);
    if (inner > INT_MAX - head->n)
        return TALLY_FAIL(UNSUPPORTED,
                          "%s would be %.1f GiB, but ONNX files are limited to 2 GiB; "
                          "export the model as .safetensors",
                          path, (double)inner * 0x1p-30);
    TALLY_TRY(tally_path(fresh, "%s.partial-%ld", path, (long)getpid()));
    return tally_file_replace_pieces(path, fresh, pieces, 4);
}

tally_status onnx_write(onnx_graph *g, const char *path, const char *const *metadata)
{
    TALLY_SCOPED_STRBUF head = {0};

    protobuf_string(&g->interface, GRAPH_NAME, "tally");
    size_t inner = g->interface.n + g->nodes.n + g->constants.n;
    describe(&head, metadata);
    protobuf_begin(&head, MODEL_GRAPH, inner);
    return write_pieces(g, &head, inner, path);
}

void onnx_close(onnx_graph *g)
{
    tally_strbuf_close(&g->interface);
    tally_strbuf_close(&g->nodes);
    tally_strbuf_close(&g->constants);
}
