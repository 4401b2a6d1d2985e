/* row_count.c — the number of samples of a set in this pass. */

#include "graph/op/op.h"

static tally_status run(const tally_call *c)
{
    const size_t *set = c->options;

    *c->y[0]->at = (tally_real)c->pass->count[*set - 1];
    return TALLY_OK;
}

const tally_operation tally_op_row_count = {
    .about = {.name = "row_count",
              .brief = "number of samples in the batch",
              .options_size = sizeof(size_t)},
    .run = run,
    .is_flat = true,
};
