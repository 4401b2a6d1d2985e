/* layer.h — the table of every layer, and how one is opened. */

#ifndef TALLY_MODEL_LAYER_LAYER_H
#define TALLY_MODEL_LAYER_LAYER_H

#include "tally/model.h"

#include "kernels/machine/isa.h"

#define LAYER(name) extern const tally_layer_ops tally_layer_##name;
#define ACTIVATION  LAYER
#include "model/layer/list.def"
#undef ACTIVATION
#undef LAYER

extern tally_members tally_layer_members, tally_layer_members_avx2,
    tally_layer_members_avx512;

/* Opens the layer of a spec ("dense:out=512") for inputs of `in` values and appends its
 * tensors to the layout, which it borrows.  number: its place among layers of its kind,
 * from 1; dense number 2 is named dense2.  After a failure l must still be closed. */
tally_status tally_layer_open(tally_layer *l, const char *spec, size_t in,
                              size_t number, tally_layout *layout);
void tally_layer_close(tally_layer *l);

/* The same for any shape of input, once l->from and what shape may ask for are set. */
tally_status tally_layer_make(tally_layer *l, const char *spec, size_t number,
                              tally_layout *layout);

/* Its part of `buffers` <- what they start as. */
void tally_layer_fill_buffers(const tally_layer *l, tally_real *buffers);

/* For `init`: tensor i of the layer <- normal with mean 0 and this deviation. */
void tally_layer_draw(const tally_layer *l, size_t i, uint64_t seed, double deviation,
                      tally_real *w);

/* For `init`: biases <- 0, gains <- 1, and weights <- normal with this standard deviation,
 * or with `last` for the layer's last weight. */
void tally_layer_init_by_kind(const tally_layer *l, uint64_t seed, double deviation,
                              double last, tally_real *w);

/* Whether a graph runs the layer through `forward` and `backward`.  Those of a built-in
 * layer only expose the kernels of the operations that its `define` uses. */
bool tally_layer_has_callbacks(const tally_layer *l);

/* x as one vector a row, whatever its shape: a view. */
tally_node *tally_layer_rows(const tally_layer *l, tally_graph *g, tally_node *x);

/* The shape of an activation: as many values out as in, and no tensors. */
tally_status tally_layer_keep_shape(tally_layer *l, tally_layout *layout);

/* The `flops` of a fully connected layer. */
double tally_layer_dense_flops(const tally_layer *l, size_t batch);

#endif
