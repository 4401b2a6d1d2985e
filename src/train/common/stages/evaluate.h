/* evaluate.h — evaluates a chain of dense layers whose current weights are on different ranks. */

#ifndef TALLY_TRAIN_COMMON_STAGES_EVALUATE_H
#define TALLY_TRAIN_COMMON_STAGES_EVALUATE_H

#include "tally/collective.h"
#include "tally/run.h"

#include "base/allocation.h"
#include "comm/collective/records/fold.h"
#include "comm/nodes.h"

/* Each stage has ranks that are consecutive in rank_order.  Ranks after the last stage take no part. */
typedef struct stage_layout {
    int stages, replicas;
    const size_t *first; /* stage s has the dense layers [first[s], first[s + 1]) */
    int larger; /* the first so many stages end with one more rank, which takes no part */
    const tally_nodes *rank_order;
} stage_layout;

typedef struct stage_evaluator {
    /* The trainer sets these, and zeroes the rest.  Pointers are borrowed. */
    tally_comm *comm;
    const tally_objective *net;
    const tally_sampler *sampler;
    const tally_real *w;
    stage_layout layout;

    tally_arena arena;
    tally_real *x, *y; /* a layer's input and output */

    /* One message is being sent while the other is filled. */
    struct stage_rows {
        tally_real *values;
        int32_t *labels;
        tally_request sent[2];
    } messages[2];

    tally_record_fold scores;
} stage_evaluator;

const tally_layer *stage_last_layer(const stage_evaluator *e);

/* The first rank of the last stage. */
int stage_last_rank(const stage_evaluator *e);

/* Whether the activations of these samples are more bytes between hosts than the weights for all
 * ranks.  The trainer must then share the weights before stage_evaluate.  Local. */
bool stage_evaluation_needs_weights(const stage_evaluator *e, tally_split split,
                                    uint64_t max_rows);

/* Scores a split, or evenly spaced samples if it has more than max_rows.  Only the first call
 * allocates.  Collective. */
tally_status stage_evaluate(stage_evaluator *e, tally_split split, uint64_t max_rows,
                            tally_score *score);

/* Takes the outputs of the last layer for n samples. */
typedef void stage_output_reader(void *context, const tally_real *outputs,
                                 const int32_t *labels, size_t n);

/* The forward pass of stage_evaluate.  Each sample reaches `read` on one rank.  Collective. */
tally_status stage_read_outputs(stage_evaluator *e, tally_split split,
                                uint64_t max_rows, stage_output_reader *read,
                                void *context);

/* The inputs of the last layer for at most max_rows training samples reach `read` on stage_last_rank.
 * The weights must be shared as for stage_evaluate.  Collective. */
tally_status stage_read_last_inputs(stage_evaluator *e, uint64_t max_rows,
                                    stage_output_reader *read, void *context);

void stage_evaluator_close(stage_evaluator *e);

#endif
