/* half.c — x rounded to bfloat16, as an input of kernels/gemm/bf16.h.
 *
 * The constructors of matrix multiplications insert it in bf16 graphs, except for
 * weights (graph/factor.h).  Nothing else may read it: its values are not tally_real.  Its
 * gradient is the identity (the straight-through estimator). */

#include "graph/op/op.h"
#include "kernels/gemm/bf16.h"

static tally_status run(const tally_call *c)
{
    tally_bf16_round(c->x[0]->at, c->x[0]->count, c->y[0]->at);
    return TALLY_OK;
}

const tally_operation tally_op_half = {
    .about = {.name = "half",
              .brief = "x rounded to bfloat16 for a matrix multiplication"},
    .run = run,
    .gradient = tally_identity_gradient,
};
