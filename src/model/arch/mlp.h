/* mlp.h — dense layers in a row, for every model that is made of them. */

#ifndef TALLY_MODEL_MLP_H
#define TALLY_MODEL_MLP_H

#include "tally/model.h"

/* What follows each hidden layer. */
typedef struct tally_mlp_between {
    const char *activation; /* a layer's spec; NULL: none */
    double dropout;         /* 0: none */
} tally_mlp_between;

#define TALLY_MLP_DROPOUT "dropout probability after each hidden layer"

/* Adds dense layers of the hidden widths, and one of `classes` outputs.  init: an index
 * into TALLY_INIT_WORDS.  Tensors are named dense1.weight, dense1.bias, dense2.weight, ...
 * sparse: the value of the option below, which may be NULL. */
tally_status tally_mlp_build(tally_net *net, const char *sparse,
                             const tally_sizes *hidden, tally_mlp_between between,
                             int init, size_t classes);

/* A text, so that it can be unset: the specs of dense models do not mention it. */
#define TALLY_MLP_SPARSE_OPTION(type)                                                  \
    TALLY_OPTION(                                                                      \
        TEXT, type, sparse, NULL, NULL,                                                \
        "true or false: the first layer is an embedding_bag; tally train sets it for sparse data")

#endif
