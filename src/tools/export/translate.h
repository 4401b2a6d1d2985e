/* translate.h — the nodes of a Tally graph as nodes of an ONNX graph.
 *
 * A node is written by the first of these that applies:
 *
 *     it depends only on weights      it is computed now and stored    constants.c
 *     it completes a known pattern    one ONNX operator, such as Gemm  patterns.c
 *     its operation has a writer      that writer                      writers.c
 *     its operation has a `define`    the nodes of that definition
 *
 * No code here knows a layer.  An error becomes that of the Tally graph, and whatever is
 * written after it is discarded. */

#ifndef TALLY_TOOLS_EXPORT_TRANSLATE_H
#define TALLY_TOOLS_EXPORT_TRANSLATE_H

#include "base/allocation.h"
#include "graph/graph.h"
#include "graph/op/op.h"
#include "run/weights/torch.h"
#include "tools/export/onnx.h"

/* How ONNX holds the values of a node.  Elementwise operators work in any layout, so a
 * tensor is transposed or reshaped only where a reader needs another one. */
typedef enum onnx_layout {
    ONNX_PLAIN,  /* the node's own shape */
    ONNX_MATRIX, /* all axes but the last as one: what Gemm reads */
    ONNX_NCHW,   /* images with channels before height and width: what Conv reads */
    ONNX_LAYOUTS
} onnx_layout;

/* What is known of one node. */
typedef struct onnx_entry {
    bool is_constant;       /* it does not depend on the samples */
    tally_real *folded;     /* the values of a constant that has been computed */
    tally_node *definition; /* of an operation without a writer, once it is expanded */
    bool is_written;
    onnx_value first;        /* the ONNX value that was written for it, */
    tally_shape first_shape; /* its shape there, */
    onnx_layout layout;      /* and its layout: any row-major shape unless ONNX_NCHW */
    onnx_value as[ONNX_LAYOUTS]; /* name "": no reader has asked for that layout */
} onnx_entry;

/* Values that are derived from the inputs of a text classifier. */
typedef struct onnx_texts {
    onnx_value shape;     /* batch, tokens */
    onnx_value mask;      /* batch × 1 × 1 × tokens, to add to attention scores */
    onnx_value positions; /* a row for each token */
} onnx_texts;

typedef struct onnx_translator onnx_translator;

/* Writes the first result of n with onnx_set.  False: it cannot write this variant. */
typedef bool onnx_writer(onnx_translator *t, tally_node *n);

struct onnx_translator {
    onnx_writer *(*writer_of)(const tally_node *n); /* NULL: its operation has none */
    onnx_writer *write_pattern;
    onnx_graph *out;
    tally_graph *g;
    const tally_torch_model *tensors; /* the weights and buffers, with their names */
    onnx_value samples;               /* batch × features */
    size_t features;
    const onnx_texts *texts; /* NULL unless the samples are packed tokens */
    onnx_entry **entries;    /* owned; by node number; NULL: not visited */
    size_t capacity;
    tally_arena memory; /* owns each entry and its folded values */
    onnx_entry failed;  /* stands in for all entries after an error */
};

/* A translator from g to out, which it borrows, as it does the tensors. */
onnx_translator onnx_translator_of(tally_graph *g, const tally_torch_model *tensors,
                                   onnx_graph *out, onnx_value samples,
                                   size_t features);
void onnx_translator_close(onnx_translator *t);

/* Writes n and what it needs, unless that is done. */
onnx_entry *onnx_translate(onnx_translator *t, tally_node *n);

/* The values of n in a layout; and in any row-major shape, where -1 is the batch axis. */
onnx_value onnx_get(onnx_translator *t, tally_node *n, onnx_layout layout);
onnx_value onnx_get_reshaped(onnx_translator *t, tally_node *n, size_t count,
                             const int64_t *shape);

/* ---- for writers ---- */

/* Records the value of n.  Returns true. */
bool onnx_set(onnx_translator *t, tally_node *n, onnx_value v, onnx_layout layout);

/* The entry of n, which is not written by asking. */
onnx_entry *onnx_entry_of(onnx_translator *t, tally_node *n);

/* n, or the node that defines it if its operation has no writer. */
tally_node *onnx_resolve(onnx_translator *t, tally_node *n);

/* Writes n as an elementwise operator on x[0..count), one or two operands. */
bool onnx_elementwise(onnx_translator *t, tally_node *n, const char *type, size_t count,
                      tally_node *const *x, const onnx_attribute *attributes);

/* constants.c: an initializer of that shape with the values of a constant node. */
onnx_value onnx_initializer(onnx_translator *t, tally_node *n,
                            const tally_shape *shape);

onnx_writer onnx_write_pattern; /* patterns.c */

/* operators.c */
onnx_writer *onnx_elementwise_writer(const tally_node *n); /* NULL: n is not one */
onnx_writer onnx_write_positive, onnx_write_matmul, onnx_write_sum_over, onnx_write_top,
    onnx_write_spread, onnx_write_reshape, onnx_write_permute, onnx_write_slice,
    onnx_write_pad, onnx_write_row_count;

/* The product of two matrices that a matmul node computes, plus b unless it is NULL. */
onnx_value onnx_gemm_of(onnx_translator *t, const tally_node *matmul, tally_node *b);

onnx_writer onnx_write_convolve, onnx_write_max_pool,
    onnx_write_avg_pool;                                  /* images.c */
onnx_writer onnx_write_layer_norm, onnx_write_group_norm; /* norms.c */
onnx_writer onnx_write_gather, onnx_write_attend;         /* attention.c */

/* texts.c.  The first adds the inputs, and returns the samples. */
onnx_value onnx_text_inputs(onnx_graph *g, bool has_segments, onnx_texts *texts);
onnx_writer onnx_write_token_lookup, onnx_write_first_rows, onnx_write_text_attention;

#endif
