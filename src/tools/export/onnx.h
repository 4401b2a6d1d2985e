/* onnx.h — a graph in the format ONNX, node by node. */

#ifndef TALLY_TOOLS_EXPORT_ONNX_H
#define TALLY_TOOLS_EXPORT_ONNX_H

#include "tally/layout.h"

#include "tools/export/protobuf.h"

/* What a node makes, an input, or a constant: its name. */
typedef struct onnx_value {
    char name[2 * TALLY_NAME_MOST];
} onnx_value;

typedef struct onnx_attribute {
    const char *name; /* NULL ends a list */
    size_t count;     /* of whole numbers; 0: it is `real` */
    int64_t at[4];
    double real;
} onnx_attribute;

static inline onnx_attribute onnx_int(const char *name, size_t value)
{
    return (onnx_attribute){.name = name, .count = 1, .at = {(int64_t)value}};
}

static inline onnx_attribute onnx_real(const char *name, double value)
{
    return (onnx_attribute){.name = name, .real = value};
}

/* Zeroed, it is empty. */
typedef struct onnx_graph {
    wire_message nodes, constants; /* fields of a GraphProto */
    wire_message ends;             /* its inputs and outputs */
    const char *who;               /* begins names: "conv1" */
    size_t number;                 /* of what has been named */
} onnx_graph;

/* The result of an operation on up to x[0..count).  attributes: NULL: none. */
onnx_value onnx_apply(onnx_graph *g, const char *operation, size_t count,
                      const onnx_value *x, const onnx_attribute *attributes);
onnx_value onnx_unary(onnx_graph *g, const char *operation, onnx_value x);
onnx_value onnx_binary(onnx_graph *g, const char *operation, onnx_value a,
                       onnx_value b);

/* x w^T + b; b NULL: 0. */
onnx_value onnx_affine(onnx_graph *g, onnx_value x, onnx_value w, const onnx_value *b);

/* Numbers in 32 bits; name NULL: any. */
onnx_value onnx_constant(onnx_graph *g, const char *name, size_t dimensions,
                         const size_t *shape, const float *values);
onnx_value onnx_all(onnx_graph *g, size_t count, double value); /* a vector */
onnx_value onnx_scalar(onnx_graph *g, double value);            /* of one */
onnx_value onnx_integers(onnx_graph *g, size_t count, const int64_t *values);

/* x in another shape: -1 is what is left, which may be any number of rows. */
onnx_value onnx_reshape(onnx_graph *g, onnx_value x, size_t count,
                        const int64_t *shape);
onnx_value onnx_permute(onnx_graph *g, onnx_value x, size_t count,
                        const int64_t *order);

/* An input of numbers, rows of this shape; and x as an output of that name. */
onnx_value onnx_input(onnx_graph *g, const char *name, size_t dimensions,
                      const size_t *shape);
void onnx_output(onnx_graph *g, onnx_value x, const char *name, size_t dimensions,
                 const size_t *shape);

/* Writes the graph as a model, with metadata: key, text, key, text, ..., NULL. */
tally_status onnx_write(onnx_graph *g, const char *path, const char *const *metadata);
void onnx_close(onnx_graph *g);

#endif
