/* onnx.h — an ONNX graph, written node by node. */

#ifndef TALLY_TOOLS_EXPORT_ONNX_H
#define TALLY_TOOLS_EXPORT_ONNX_H

#include "tally/graph.h"

#include "data/io/protobuf.h"

enum { ONNX_FLOAT = 1, ONNX_INT64 = 7, ONNX_DOUBLE = 11 }; /* element types */

/* The name of a node's output, of an input, or of an initializer. */
typedef struct onnx_value {
    char name[2 * TALLY_NAME_MOST];
} onnx_value;

typedef enum onnx_attribute_type {
    ONNX_ATTRIBUTE_FLOAT = 1,
    ONNX_ATTRIBUTE_INT = 2,
    ONNX_ATTRIBUTE_INTS = 7
} onnx_attribute_type;

typedef struct onnx_attribute {
    const char *name; /* NULL ends a list */
    onnx_attribute_type type;
    size_t count; /* of integers */
    int64_t at[TALLY_SHAPE_MOST];
    double real;
} onnx_attribute;

onnx_attribute onnx_real(const char *name, double value);
onnx_attribute onnx_int(const char *name, size_t value);
onnx_attribute onnx_ints(const char *name, size_t count, const int64_t *values);

/* Zeroed, it is empty. */
typedef struct onnx_graph {
    tally_strbuf nodes, constants; /* fields of a GraphProto */
    tally_strbuf interface;        /* its inputs and outputs */
    const char *scope;             /* the prefix of new names: "conv1" */
    size_t number;                 /* of names so far */
} onnx_graph;

/* The result of an operator, such as "Relu", on x[0..count).  attributes may be NULL. */
onnx_value onnx_apply(onnx_graph *g, const char *type, size_t count,
                      const onnx_value *x, const onnx_attribute *attributes);
onnx_value onnx_unary(onnx_graph *g, const char *type, onnx_value x);
onnx_value onnx_binary(onnx_graph *g, const char *type, onnx_value a, onnx_value b);

/* The second operand is a number. */
onnx_value onnx_with(onnx_graph *g, const char *type, onnx_value x, double number);

/* An operator with the attribute "axis". */
onnx_value onnx_along(onnx_graph *g, const char *type, size_t axis, size_t count,
                      const onnx_value *x);
onnx_value onnx_cast(onnx_graph *g, onnx_value x, size_t element);
onnx_value onnx_clip(onnx_graph *g, onnx_value x, double min, double max);

/* x w^T + b. */
onnx_value onnx_affine(onnx_graph *g, onnx_value x, onnx_value w, onnx_value b);

/* Returns 1 where the whole number x is 0, else 0. */
onnx_value onnx_is_zero(onnx_graph *g, onnx_value x);

/* Initializers.  name NULL: a new one is made. */
onnx_value onnx_constant(onnx_graph *g, const char *name, size_t dimensions,
                         const size_t *shape, const float *values);
onnx_value onnx_filled(onnx_graph *g, size_t count, double value); /* a vector */
onnx_value onnx_scalar(onnx_graph *g, double value);               /* of length 1 */
onnx_value onnx_integers(onnx_graph *g, size_t count, const int64_t *values);
onnx_value onnx_doubles(onnx_graph *g, size_t count, const double *values);

onnx_value onnx_index(onnx_graph *g, int64_t value); /* without axes */

/* In a shape, -1 is the size that remains: the batch axis. */
onnx_value onnx_reshape(onnx_graph *g, onnx_value x, size_t count,
                        const int64_t *shape);
onnx_value onnx_permute(onnx_graph *g, onnx_value x, size_t count,
                        const int64_t *order);
onnx_value onnx_slice(onnx_graph *g, onnx_value x, size_t axis, size_t first,
                      size_t count);

/* An input, and x as an output, with a batch axis before the shape of one sample. */
onnx_value onnx_input(onnx_graph *g, const char *name, int element, size_t dimensions,
                      const size_t *shape);
void onnx_output(onnx_graph *g, onnx_value x, const char *name, int element,
                 size_t dimensions, const size_t *shape);

/* An input of an element type, batch × an axis of any size with that name. */
onnx_value onnx_list_input(onnx_graph *g, const char *name, int element,
                           const char *axis);

/* Writes the graph as a model, with metadata: key, text, key, text, ..., NULL. */
tally_status onnx_write(onnx_graph *g, const char *path, const char *const *metadata);
void onnx_close(onnx_graph *g);

#endif
