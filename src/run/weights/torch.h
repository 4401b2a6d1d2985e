/* torch.h — the tensors of a network as PyTorch names, shapes and orders them. */

#ifndef TALLY_RUN_WEIGHTS_TORCH_H
#define TALLY_RUN_WEIGHTS_TORCH_H

#include "tally/model.h"

#include "run/checkpoint/folder.h"

/* An axis that runs over a flattened image: channels are innermost in Tally and outermost
 * in PyTorch.  {0, 0}: the axis has the same order in both. */
typedef struct tally_torch_axis {
    size_t pixels, channels;
} tally_torch_axis;

typedef struct tally_torch_tensor {
    char name[2 * TALLY_NAME_MOST]; /* "batch_norm1.running_mean" */
    const tally_tensor *own;        /* as Tally has it; borrowed, as is `at` */
    tally_real *at;                 /* its values */
    size_t dimensions, shape[TALLY_DIMENSIONS_MOST];
    bool tied;                      /* a later layer uses it too */
    tally_torch_axis rows, columns; /* of a matrix; a vector has columns only */
} tally_torch_tensor;

typedef struct tally_torch_model {
    /* tensors: owned; the weights in model order, then the buffers. */
    tally_torch_tensor *tensors;
    size_t count, weights;
    const tally_layer *layers; /* borrowed */
    size_t layer_count;
} tally_torch_model;

/* m <- the tensors of what->w and what->buffers, with no axis permuted.  net: the objective
 * that has the layers; other objectives have none.  Returns TALLY_MEMORY. */
tally_status tally_torch_open(tally_torch_model *m, const tally_checkpoint *what,
                              const tally_objective *net);
void tally_torch_close(tally_torch_model *m);

/* Tensor i of a layer, counting its buffers after its weights; NULL when the checkpoint
 * does not have it at the layer's position. */
tally_torch_tensor *tally_torch_tensor_of(const tally_torch_model *m,
                                          const tally_layer *l, size_t i);

/* ---- torch_order.c ---- */

/* The key in the description of an exported file for its permutation: 1 is
 * tally_torch_permute_by_width, and 2 is tally_torch_permute. */
#define TALLY_TORCH_ORDER_KEY "torch_order"

enum { TALLY_TORCH_ORDER = 2 };

/* Sets the axes of all tensors so that the same layers in PyTorch compute the same function.
 * Returns TALLY_UNSUPPORTED, naming a layer, when no permutation does; or TALLY_MEMORY. */
tally_status tally_torch_permute(tally_torch_model *m);

/* Sets them by the width of each tensor alone, which PyTorch may not agree with. */
void tally_torch_permute_by_width(tally_torch_model *m);

/* The index into t->at of the value that PyTorch has at index i. */
size_t tally_torch_index(const tally_torch_tensor *t, size_t i);

#endif
