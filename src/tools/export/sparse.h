/* sparse.h — sparse samples and their embedding bag in an ONNX graph. */

#ifndef TALLY_TOOLS_EXPORT_SPARSE_H
#define TALLY_TOOLS_EXPORT_SPARSE_H

#include "api/inference/inference.h"
#include "tools/export/translate.h"

/* Both are batch × entries; a shorter sample is padded with the value 0. */
typedef struct onnx_sparse {
    onnx_value indices; /* int64, from 0; the name "": the samples are dense */
    onnx_value values;
} onnx_sparse;

/* Whether the raw features are sparse, and stay so when they are scaled. */
bool onnx_has_sparse_inputs(const tally_inference *m);

/* Adds the inputs `indices` and `values`; *x <- the scaled features. */
tally_status onnx_sparse_inputs(const tally_inference *m, onnx_graph *g,
                                onnx_sparse *x);

/* Writes the first layer of these nodes. */
void onnx_write_embedding_bag(onnx_translator *t, const net_weights *nodes,
                              const onnx_sparse *x);

#endif
