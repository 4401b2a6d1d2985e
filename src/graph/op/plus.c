/* plus.c — y = x + a. */

#include "graph/op/unary.h"

static tally_lanes function(tally_lanes x, tally_real a)
{
    return x + a;
}

const tally_operation tally_op_plus = {
    .about = {.name = "plus",
              .brief = "x + a for a fixed a",
              .options_size = sizeof(double)},
    .run = run,
    .gradient = tally_identity_gradient,
    .over = {TALLY_SIZE(0)},
};
