/* boundary.h — the inputs and outputs by which the graphs of a stage meet other stages. */

#ifndef TALLY_MODEL_STAGE_BOUNDARY_H
#define TALLY_MODEL_STAGE_BOUNDARY_H

#include "model/net.h"

/* The inputs and outputs of a stage for one micro-batch.  What a stage does not have is
 * NULL. */
typedef struct net_boundary {
    const tally_real *x; /* its input; NULL: the samples */
    tally_real *y;       /* its output, unless it is the last stage */
    const tally_real *dy;
    tally_real *dx;
    const tally_real *tied;    /* tensors of earlier stages: net->tied_length values */
    tally_real *tied_gradient; /* summed over the micro-batches of a request */
    /* Before the last stage, a gradient takes two calls: the forward pass, and later the
     * backward pass.  Both name the same copy of the saved activations. */
    bool backward;
    size_t copy;
} net_boundary;

/* Makes y the output of a stage before the last. */
void net_boundary_add_output(tally_graph *g, tally_node *y);

/* Adds the backward pass of a stage.  top: its output, or the loss of the last stage.  The
 * gradient of the weights goes to output 0.  in_flight: as in tally_graph_pause. */
void net_boundary_add_gradient(tally_graph *g, const tally_net *net,
                               const net_weights *w, tally_node *top, size_t in_flight);

/* Runs a plan of such a graph, or its part. */
tally_status net_boundary_run(tally_graph_plan *plan, tally_graph_pass pass,
                              const net_boundary *b);

#endif
