/* operation.h — a loss of logits and labels as an operation of the graph. */

#ifndef TALLY_MODEL_LOSS_OPERATION_H
#define TALLY_MODEL_LOSS_OPERATION_H

#include "tally/model.h"

/* The options of the operation. */
typedef struct loss_operation {
    /* Returns the sum of the losses, and writes their gradient unless dz is NULL. */
    double (*score)(const tally_call *c, tally_real *dz);
    const tally_loss *loss;
    void *state;
} loss_operation;

tally_node *loss_operation_apply(tally_graph *g, loss_operation options,
                                 tally_node *logits, tally_node *labels);

/* A loss is a scalar. */
void loss_operation_shape(tally_graph *g, tally_node *y);

#endif
