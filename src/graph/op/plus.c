/* plus.c — y = x + a. */

#include "graph/op/each.h"
#include "graph/op/op.h"

static tally_lanes plus_of(tally_lanes x, double option)
{
    return x + (tally_real)option;
}

static tally_status run(const tally_call *c)
{
    return tally_each(c, *(const double *)c->options, plus_of);
}

const tally_operation tally_op_plus = {
    .about = {.name = "plus",
              .brief = "x + a for a fixed a",
              .options_size = sizeof(double)},
    .run = run,
    .gradient = tally_identity_gradient,
    .over = {TALLY_SIZE(0)},
};
