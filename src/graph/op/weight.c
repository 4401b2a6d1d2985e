/* weight.c — the weight of one sample in the loss: pass->weight. */

#include "graph/op/op.h"

static tally_status run(const tally_call *c)
{
    *c->y[0]->at = (tally_real)c->pass->weight;
    return TALLY_OK;
}

const tally_operation tally_op_weight = {
    .about = {.name = "weight", .brief = "weight of one sample in the loss"},
    .run = run,
    .is_flat = true,
};
