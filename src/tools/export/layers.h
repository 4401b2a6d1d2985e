/* layers.h — each layer of a net as nodes of ONNX.
 *
 * Between layers a picture is rows × channels × height × width, as ONNX has it; of a text
 * each place is a row of its own; all else is a vector a row, in Tally's order. */

#ifndef TALLY_TOOLS_EXPORT_LAYERS_H
#define TALLY_TOOLS_EXPORT_LAYERS_H

#include "tally/model.h"

#include "run/weights/torch.h"
#include "tools/export/onnx.h"

/* The tensors of a net, and which of them the graph has already. */
typedef struct export_tensors {
    tally_torch_model model; /* for their names */
    bool *written;           /* owned */
} export_tensors;

typedef struct export_layer {
    onnx_graph *g;
    const tally_layer *l;
    const export_tensors *tensors;
    onnx_value x, also; /* what it reads */
} export_layer;

/* *y <- what the layer makes.  TALLY_UNSUPPORTED for a layer that has no such form. */
tally_status export_layer_write(const export_layer *e, onnx_value *y);

/* One function a kind of layer. */
typedef onnx_value export_writer(const export_layer *e);
export_writer export_batch_norm, export_batch_renorm, export_layer_norm,
    export_group_norm, export_embedding, export_attention;

/* ---- for these functions ---- */

/* An option of the layer, as its table has it. */
uint64_t export_count(const export_layer *e, const char *name);
double export_real(const export_layer *e, const char *name);
bool export_flag(const export_layer *e, const char *name);

/* Tensor i of the layer, then its buffers, as a constant. */
onnx_value export_tensor(const export_layer *e, size_t i);

/* Its values; owned by the caller; NULL: the graph has no memory. */
float *export_values(const export_layer *e, size_t i, size_t *count);

/* A picture or text as rows of its places, channels innermost, and back. */
onnx_value export_places(const export_layer *e, onnx_value x);
onnx_value export_together(const export_layer *e, onnx_value x);

/* x, of shape s, as one vector a row in Tally's order: channels innermost. */
onnx_value export_flat(onnx_graph *g, onnx_value x, const tally_shape *s);

/* x W^T + b, of tensors i and i + 1; has_bias: whether there is a b. */
onnx_value export_affine(const export_layer *e, onnx_value x, size_t i, bool has_bias);

#endif
