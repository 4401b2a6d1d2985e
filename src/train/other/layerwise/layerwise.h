/* layerwise.h — the parts of trainer layerwise, whose algorithm is in step.c.
 *
 * Samples are rows, and W is out × in.  Functions are local unless they say otherwise. */

#ifndef TALLY_TRAIN_OTHER_LAYERWISE_LAYERWISE_H
#define TALLY_TRAIN_OTHER_LAYERWISE_LAYERWISE_H

#include "comm/nodes.h"
#include "train/common/stages/boundary.h"

#define LAYERWISE_BITS_WORDS "2|4|8|32"

enum { LAYERWISE_ORTHOGONAL, LAYERWISE_MODEL_INIT };

typedef struct layerwise_options {
    int bits, init; /* indices of their words */
    uint64_t delay;
    double damping, flops;
} layerwise_options;

/* The last layer's report of a batch, which travels down with the gradients. */
typedef struct layerwise_report {
    tally_score score;
    uint64_t stop; /* nonzero: the run stops after this batch */
} layerwise_report;

/* A layer's state is these scalars, and then z of the batches in flight. */
enum { LAYERWISE_Z_NORM, LAYERWISE_G_SQUARED, LAYERWISE_SCALARS };

typedef struct layerwise_link {
    stage_boundary activations, gradients;
} layerwise_link;

typedef struct layerwise_layer {
    const tally_layer *dense, *activation; /* the latter may be NULL */
    size_t in, out;
    size_t lag;       /* updates between the forward and the backward pass of a batch */
    tally_span state; /* in the trainer's state */
    double forward_flops, backward_flops;
    layerwise_link *below, *above; /* on the layer's rank; NULL at the network's ends */
} layerwise_layer;

/* ---- plan.c: the layers and their stages, the same on all ranks ---- */

typedef struct layerwise_plan {
    const layerwise_options *options;
    size_t batch;
    const char *shares;            /* the speed of each rank, as in "1x3", or "none" */
    const tally_nodes *rank_order; /* of the stages */
    layerwise_layer *layers;
    size_t count, max_in, max_out, state_length;
    size_t stages, *first; /* stage s has the layers [first[s], first[s + 1]) */
} layerwise_plan;

/* plan->options, batch and shares are set.  Refuses what the trainer cannot train. */
tally_status layerwise_plan_open(layerwise_plan *plan, tally_arena *arena,
                                 const tally_objective *net, int ranks);

/* The sizes of the messages between layer i and the next. */
layerwise_link layerwise_plan_link(const layerwise_plan *plan, size_t i);

/* ---- stage.c: a rank's layers, links and workspace ---- */

typedef struct layerwise_stage {
    /* Borrowed; set before open. */
    const layerwise_plan *plan;
    tally_comm *comm;
    const tally_objective *net;
    const tally_sampler *sampler;
    tally_real *w, *state;
    tally_spent *spent;
    uint64_t first_step; /* of this start or resume */

    layerwise_layer *begin, *end;         /* equal on a rank beyond the last layer */
    stage_boundary report_in, report_out; /* pass the reports on to such ranks */
    bool wants_stop;                      /* this rank, or one below it */
    layerwise_report report;              /* of the last step */

    uint64_t *rows;
    int32_t *labels;
    tally_real *p, *p_gradient; /* batch × max_in */
    tally_real *y, *e, *slope;  /* batch × max_out */
    tally_real *p_mean, *e_mean, *gram, *overlap;
    double *factor;
} layerwise_stage;

/* It must be closed after a failure, too. */
tally_status layerwise_stage_open(layerwise_stage *s, tally_arena *arena);
void layerwise_stage_close(layerwise_stage *s);

/* x and s->labels <- batch k. */
tally_status layerwise_fetch(layerwise_stage *s, uint64_t k, tally_real *x);

/* Before step k: posts the receives of all that the neighbors can send during it. */
tally_status layerwise_expect(layerwise_stage *s, uint64_t k);

/* After step k: passes s->report to the ranks without layers. */
tally_status layerwise_pass_report(layerwise_stage *s, uint64_t k);

/* Waits for the messages of the steps so far. */
tally_status layerwise_flush(layerwise_stage *s);

/* ---- init.c ---- */

/* Replaces the weights of the stage's layers. */
tally_status layerwise_initialize(const layerwise_stage *s);

/* ---- step.c ---- */

/* Updates the stage's layers with batch k, and sets s->report. */
tally_status layerwise_step(layerwise_stage *s, uint64_t k, double learning_rate);

#endif
