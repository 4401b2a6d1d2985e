/* onnx.c — a graph in the format ONNX, node by node.
 *
 *     ModelProto -> GraphProto -> NodeProto ..., TensorProto ..., ValueInfoProto ...
 *
 * Operations are of set 11, which readers of 2019 and later know.  The field numbers are
 * those of github.com/onnx/onnx/blob/main/onnx/onnx.proto.  A file ends at 2 GiB, as
 * Protocol Buffers do. */

#include "tools/export/onnx.h"

#include "tally/tally.h"

#include "base/file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { IR_VERSION = 6, OPERATIONS = 11 };

enum {
    MODEL_IR = 1,
    MODEL_PRODUCER,
    MODEL_VERSION,
    MODEL_GRAPH = 7,
    MODEL_OPERATIONS,
    MODEL_METADATA = 14
};

enum { OPERATIONS_VERSION = 2 };

enum { PAIR_KEY = 1, PAIR_VALUE };

enum { GRAPH_NODE = 1, GRAPH_NAME, GRAPH_CONSTANT = 5, GRAPH_INPUT = 11, GRAPH_OUTPUT };

enum { NODE_INPUT = 1, NODE_OUTPUT, NODE_NAME, NODE_OPERATION, NODE_ATTRIBUTE };

enum {
    ATTRIBUTE_NAME = 1,
    ATTRIBUTE_REAL,
    ATTRIBUTE_INT,
    ATTRIBUTE_INTS = 8,
    ATTRIBUTE_TYPE = 20
};

enum { IS_REAL = 1, IS_INT = 2, IS_INTS = 7 };

enum { TENSOR_SIZE = 1, TENSOR_TYPE, TENSOR_NAME = 8, TENSOR_BYTES };

enum { FLOAT = 1, INT64 = 7 };

enum {
    END_NAME = 1,
    END_TYPE,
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

    snprintf(v.name, sizeof v.name, "%.60s/%.40s%zu", g->who, what, ++g->number);
    return v;
}

/* ---- nodes ---- */

static void add_attribute(wire_message *node, const onnx_attribute *a)
{
    wire_message m = {0};
    bool many = a->count > 1;

    wire_text(&m, ATTRIBUTE_NAME, a->name);
    if (a->count == 0) wire_float(&m, ATTRIBUTE_REAL, a->real);
    for (size_t i = 0; i < a->count; i++)
        wire_number(&m, many ? ATTRIBUTE_INTS : ATTRIBUTE_INT, a->at[i]);
    wire_number(&m, ATTRIBUTE_TYPE, a->count == 0 ? IS_REAL : many ? IS_INTS : IS_INT);
    wire_nest(node, NODE_ATTRIBUTE, &m);
}

static void add_node(onnx_graph *g, const char *operation, size_t count,
                     const onnx_value *x, const onnx_attribute *attributes,
                     onnx_value y)
{
    wire_message m = {0};

    for (size_t i = 0; i < count; i++)
        wire_text(&m, NODE_INPUT, x[i].name);
    wire_text(&m, NODE_OUTPUT, y.name);
    wire_text(&m, NODE_NAME, y.name);
    wire_text(&m, NODE_OPERATION, operation);
    for (; attributes && attributes->name; attributes++)
        add_attribute(&m, attributes);
    wire_nest(&g->nodes, GRAPH_NODE, &m);
}

onnx_value onnx_apply(onnx_graph *g, const char *operation, size_t count,
                      const onnx_value *x, const onnx_attribute *attributes)
{
    onnx_value y = name_next(g, operation);

    add_node(g, operation, count, x, attributes, y);
    return y;
}

onnx_value onnx_unary(onnx_graph *g, const char *operation, onnx_value x)
{
    return onnx_apply(g, operation, 1, &x, NULL);
}

onnx_value onnx_binary(onnx_graph *g, const char *operation, onnx_value a, onnx_value b)
{
    return onnx_apply(g, operation, 2, (onnx_value[]){a, b}, NULL);
}

onnx_value onnx_affine(onnx_graph *g, onnx_value x, onnx_value w, const onnx_value *b)
{
    const onnx_attribute turned[] = {onnx_int("transB", 1), {0}};

    return onnx_apply(g, "Gemm", b ? 3 : 2, (onnx_value[]){x, w, b ? *b : x}, turned);
}

/* ---- constants ---- */

static onnx_value add_constant(onnx_graph *g, const char *name, int type,
                               size_t dimensions, const size_t *shape,
                               const void *values)
{
    size_t n = type == INT64 ? sizeof(int64_t) : sizeof(float);
    onnx_value v = name_next(g, "constant");
    wire_message m = {0};

    if (name) snprintf(v.name, sizeof v.name, "%s", name);
    for (size_t i = 0; i < dimensions; i++) {
        wire_number(&m, TENSOR_SIZE, (int64_t)shape[i]);
        n *= shape[i];
    }
    wire_number(&m, TENSOR_TYPE, type);
    wire_text(&m, TENSOR_NAME, v.name);
    wire_bytes(&m, TENSOR_BYTES, values, n);
    wire_nest(&g->constants, GRAPH_CONSTANT, &m);
    return v;
}

onnx_value onnx_constant(onnx_graph *g, const char *name, size_t dimensions,
                         const size_t *shape, const float *values)
{
    return add_constant(g, name, FLOAT, dimensions, shape, values);
}

onnx_value onnx_all(onnx_graph *g, size_t count, double value)
{
    float *v = calloc(count + 1, sizeof *v);
    onnx_value constant = {""};

    if (!v) {
        g->constants.failed = true;
        return constant;
    }
    for (size_t i = 0; i < count; i++)
        v[i] = (float)value;
    constant = onnx_constant(g, NULL, 1, &count, v);
    free(v);
    return constant;
}

onnx_value onnx_scalar(onnx_graph *g, double value)
{
    return onnx_all(g, 1, value);
}

onnx_value onnx_integers(onnx_graph *g, size_t count, const int64_t *values)
{
    return add_constant(g, NULL, INT64, 1, &count, values);
}

/* ---- shapes ---- */

onnx_value onnx_reshape(onnx_graph *g, onnx_value x, size_t count, const int64_t *shape)
{
    return onnx_binary(g, "Reshape", x, onnx_integers(g, count, shape));
}

onnx_value onnx_permute(onnx_graph *g, onnx_value x, size_t count, const int64_t *order)
{
    onnx_attribute a[] = {
        {.name = "perm", .count = count},
        {0             }
    };

    memcpy(a[0].at, order, count * sizeof *order);
    return onnx_apply(g, "Transpose", 1, &x, a);
}

/* ---- ends ---- */

static onnx_value add_end(onnx_graph *g, unsigned field, const char *name,
                          size_t dimensions, const size_t *shape)
{
    wire_message end = {0}, type = {0}, tensor = {0}, sizes = {0}, size = {0};
    onnx_value v;

    wire_text(&size, SIZE_NAME, "rows");
    wire_nest(&sizes, SHAPE_SIZE, &size);
    for (size_t i = 0; i < dimensions; i++) {
        wire_number(&size, SIZE_VALUE, (int64_t)shape[i]);
        wire_nest(&sizes, SHAPE_SIZE, &size);
    }
    wire_number(&tensor, TENSOR_ELEMENT, FLOAT);
    wire_nest(&tensor, TENSOR_SHAPE, &sizes);
    wire_nest(&type, TYPE_TENSOR, &tensor);
    wire_text(&end, END_NAME, name);
    wire_nest(&end, END_TYPE, &type);
    wire_nest(&g->ends, field, &end);
    snprintf(v.name, sizeof v.name, "%s", name);
    return v;
}

onnx_value onnx_input(onnx_graph *g, const char *name, size_t dimensions,
                      const size_t *shape)
{
    return add_end(g, GRAPH_INPUT, name, dimensions, shape);
}

void onnx_output(onnx_graph *g, onnx_value x, const char *name, size_t dimensions,
                 const size_t *shape)
{
    int64_t sizes[1 + TALLY_DIMENSIONS_MOST] = {-1};

    for (size_t i = 0; i < dimensions; i++)
        sizes[1 + i] = (int64_t)shape[i];
    const onnx_value all[] = {x, onnx_integers(g, 1 + dimensions, sizes)};

    add_node(g, "Reshape", 2, all, NULL,
             add_end(g, GRAPH_OUTPUT, name, dimensions, shape));
}

/* ---- the file ---- */

static void describe(wire_message *m, const char *const *metadata)
{
    wire_message operations = {0};

    wire_number(m, MODEL_IR, IR_VERSION);
    wire_text(m, MODEL_PRODUCER, "tally");
    wire_text(m, MODEL_VERSION, TALLY_VERSION);
    wire_number(&operations, OPERATIONS_VERSION, OPERATIONS);
    wire_nest(m, MODEL_OPERATIONS, &operations);
    for (; *metadata; metadata += 2) {
        wire_message pair = {0};

        wire_text(&pair, PAIR_KEY, metadata[0]);
        wire_text(&pair, PAIR_VALUE, metadata[1]);
        wire_nest(m, MODEL_METADATA, &pair);
    }
}

/* The pieces of the graph stand behind its length. */
static tally_status write_pieces(const onnx_graph *g, const wire_message *head,
                                 size_t inner, const char *path)
{
    const tally_file_piece pieces[] = {
        {head->at,        head->n       },
        {g->ends.at,      g->ends.n     },
        {g->nodes.at,     g->nodes.n    },
        {g->constants.at, g->constants.n}
    };
    char fresh[TALLY_PATH_MOST];

    if (head->failed || g->ends.failed || g->nodes.failed || g->constants.failed)
        return TALLY_FAIL(MEMORY, "no memory for %s", path);
    if (inner > INT_MAX - head->n)
        return TALLY_FAIL(UNSUPPORTED,
                          "%s would have %.1f GiB, and files of this format end at 2: "
                          "export it as .safetensors",
                          path, (double)inner * 0x1p-30);
    TALLY_TRY(tally_path(fresh, "%s.new", path));
    return tally_file_replace_pieces(path, fresh, pieces, 4);
}

tally_status onnx_write(onnx_graph *g, const char *path, const char *const *metadata)
{
    wire_message head = {0};

    wire_text(&g->ends, GRAPH_NAME, "tally");
    size_t inner = g->ends.n + g->nodes.n + g->constants.n;
    describe(&head, metadata);
    wire_begin(&head, MODEL_GRAPH, inner);
    tally_status status = write_pieces(g, &head, inner, path);
    wire_close(&head);
    return status;
}

void onnx_close(onnx_graph *g)
{
    wire_close(&g->ends);
    wire_close(&g->nodes);
    wire_close(&g->constants);
}
