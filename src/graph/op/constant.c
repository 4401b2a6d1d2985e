/* constant.c — a scalar constant. */

#include "graph/op/op.h"

static tally_status run(const tally_call *c)
{
    const double *value = c->options;

    *c->y[0]->at = (tally_real)*value;
    return TALLY_OK;
}

const tally_operation tally_op_constant = {
    .about = {.name = "constant",
              .brief = "scalar constant",
              .options_size = sizeof(double)},
    .run = run,
    .is_flat = true,
};
