/* plan.h — the execution plan that plan.c builds and run.c runs. */

#ifndef TALLY_GRAPH_PLAN_H
#define TALLY_GRAPH_PLAN_H

#include "graph/graph.h"

/* Where the values of an array are stored. */
typedef enum plan_location {
    PLAN_NOWHERE, /* unused */
    PLAN_BLOCK,   /* the plan's own memory */
    PLAN_INPUT,
    PLAN_BUFFERS,
    PLAN_CLASSES,
    PLAN_OUTPUT /* the output itself, or plan->aside when accumulating */
} plan_location;

/* A packed copy of a matrix (factor.c). */
typedef struct plan_packed {
    void *at;             /* owned; NULL until it is needed */
    const tally_real *of; /* NULL: it is out of date */
} plan_packed;

typedef struct plan_array {
    tally_values array; /* first, so that an operand of a call leads here */
    tally_shape shape;  /* for one row */
    plan_location location;
    size_t slot, offset;
    size_t aside; /* the offset in plan->aside */
    plan_packed packed[2];
    plan_packed *reused; /* `packed` while the plan reuses this input; else NULL */
} plan_array;

/* An output to write after a step. */
typedef struct plan_target {
    const plan_array *from;
    size_t slot, offset;
} plan_target;

typedef struct plan_step {
    const tally_operation *op; /* NULL: a view or a leaf */
    tally_call call;
    plan_target *targets;
    size_t target_count;
    tally_span ready; /* the span of output 0 that becomes final in this step */
} plan_step;

struct tally_graph_plan {
    plan_step *steps; /* owned, as is all below */
    size_t step_count;
    plan_array *arrays;
    size_t array_count;
    plan_array **outside; /* the arrays that a pass supplies */
    size_t outside_count;
    const tally_values **lists; /* the operands and results of all calls */
    plan_target *targets;       /* outputs by step, then buffer updates */
    size_t target_count, move_count;
    tally_real *block;
    void *room; /* shared by all steps */
    size_t room_bytes;
    tally_real *aside;             /* one step's results, before they are accumulated */
    size_t rows;                   /* the largest batch size */
    size_t count[TALLY_SETS_MOST]; /* the current batch sizes */
    unsigned overwritten;          /* as in the graph */
    unsigned reused;               /* as tally_graph_plan_reuse said */
    size_t bytes;                  /* of block, room and aside */
    size_t aside_bytes;

    /* The first part of a pass is the steps before `pause`.  The values that it leaves for
     * the second part end the block, once for each pass in flight. */
    size_t pause;
    tally_span saved; /* the first copy */
    size_t copy;      /* the one that the arrays point to */
};

/* Sets shapes and counts to the batch sizes of a pass. */
void tally_graph_plan_resize(tally_graph_plan *plan, const size_t *count);

/* Promises that the inputs in these slots (bit i: slot i) do not change from a pass that does
 * not add through the following passes that do.  Their matrices are then packed only once for
 * all of these passes.  Holds until the next call. */
void tally_graph_plan_reuse(tally_graph_plan *plan, unsigned slots);

/* Returns the pages of a large workspace to the system, until the plan runs again. */
void tally_graph_plan_trim(const tally_graph_plan *plan);

/* Asks for huge pages for a large workspace, whose rows of logits are many pages apart. */
void tally_graph_plan_use_huge_pages(const tally_graph_plan *plan);

typedef struct plan_bytes {
    size_t total;
    size_t workspace; /* the part that tally_graph_plan_trim gives back */
    /* accumulation: the part that only a pass that adds to its outputs touches. */
    size_t accumulation;
} plan_bytes;

/* A smaller workspace is neither trimmed nor given huge pages. */
enum { PLAN_LARGE_WORKSPACE = 16 << 20 };

/* *bytes <- the memory that tally_graph_plan_open would allocate for values. */
tally_status tally_graph_plan_measure(tally_graph *g, size_t rows, plan_bytes *bytes);

/* ---- a pass in two parts, such as forward and backward, with others in between ---- */

/* The outputs and buffer updates so far form the first part. */
void tally_graph_pause(tally_graph *g, size_t in_flight);

/* Both parts of a pass get the same inputs and the same copy < in_flight.  The first part
 * updates the buffers. */
tally_status tally_graph_plan_start(tally_graph_plan *plan,
                                    const tally_graph_pass *pass, size_t copy);
tally_status tally_graph_plan_finish(tally_graph_plan *plan,
                                     const tally_graph_pass *pass, size_t copy);

#endif
