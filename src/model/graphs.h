/* graphs.h — the graphs of a network: one for each quantity that it can compute. */

#ifndef TALLY_MODEL_GRAPHS_H
#define TALLY_MODEL_GRAPHS_H

#include "data/loader.h"
#include "model/forward_gradient.h"
#include "model/net.h"
#include "model/stage/boundary.h"
#include "model/stage/partition.h"

typedef enum net_quantity {
    NET_LOSS,
    NET_GRADIENT,
    NET_HESSIAN_PRODUCT,
    NET_HESSIAN_PRODUCT_EVAL, /* without dropout, with running statistics */
    NET_DIRECTIONAL_DERIVATIVE,
    NET_LOCAL_GRADIENT,       /* backpropagation within blocks of layers */
    NET_FORWARD_GRADIENT,     /* estimated by perturbing activations */
    NET_INPUT_GRADIENT_TRAIN, /* with dropout and batch statistics */
    NET_INPUT_GRADIENT_EVAL,
    NET_BATCH_LOSS,         /* with batch statistics */
    NET_UPDATING_LOSS,      /* the same, and updates the running statistics */
    NET_QUANTIZATION,       /* precision/quantization.h */
    NET_OUTPUT,             /* of the layers before net_graphs.output_end */
    NET_LOSS_FROM_SUMS,     /* of NET_SUMS; per sample: the logits */
    NET_GRADIENT_FROM_SUMS, /* per sample: the gradient of the sums */
    NET_QUANTITIES
} net_quantity;

typedef struct net_graphs {
    tally_net net;
    tally_loss loss;
    tally_precision precision;
    size_t batch_size; /* the most samples in one pass */
    size_t classes;
    uint64_t seed;     /* of dropout masks */
    bool is_packed;    /* a row is one token, and may have no label */
    bool is_sparse;    /* batches are sparse */
    bool soft_targets; /* training batches have class probabilities, as from mixup */
    bool recompute;    /* activation checkpointing, in first-order gradients */
    /* pairs: owned; NULL unless the loss is one of preference pairs. */
    struct net_pairs *pairs;
    tally_blockwise blockwise;
    net_heads heads;
    net_partition partition; /* of a pipeline stage; otherwise it has no stages */
    size_t in_flight;
    size_t output_end;
    tally_graph *graph[NET_QUANTITIES];     /* owned, as are the plans */
    tally_graph_plan *plan[NET_QUANTITIES]; /* NULL: not planned */
    bool evaluates;                         /* the last pass was one of NET_LOSS */
} net_graphs;

/* The arguments of a pass, other than its batch. */
typedef struct net_call {
    net_quantity quantity;
    const tally_real *w;
    const tally_real *direction;  /* of a Hessian product or directional derivative */
    tally_real *result;           /* summed over the micro-batches of a request */
    tally_listener listener;      /* notified during the last micro-batch */
    tally_score *score;           /* added to; may be NULL */
    const net_boundary *boundary; /* of a pipeline stage; otherwise NULL */
    tally_real *per_sample;       /* the second result of a quantity that has one */
} net_call;

/* Once the layers are built: keeps those of one stage, if there are several. */
tally_status net_graphs_split(net_graphs *n, tally_layout *trained,
                              const net_split *split);

struct plan_bytes; /* graph/plan.h */

/* *bytes <- the memory that the plan of a quantity would take. */
tally_status net_graphs_measure(net_graphs *n, net_quantity quantity,
                                struct plan_bytes *bytes);

/* *bytes <- the memory that NET_QUANTIZATION would take; 0 if that is too much to run it. */
tally_status net_graphs_measure_quantization(net_graphs *n, size_t *bytes);

/* Builds and plans the graph of a quantity, unless that is done. */
tally_status net_graphs_plan(net_graphs *n, net_quantity quantity);

/* Frees the plan of a quantity and its activations. */
void net_graphs_release(net_graphs *n, net_quantity quantity);

/* Runs one micro-batch, and plans first if necessary.  Collective if the batch has peers. */
tally_status net_graphs_run(net_graphs *n, const net_call *call,
                            const tally_batch *batch, tally_real *buffers);

void net_graphs_close(net_graphs *n);

#endif
