/* positive.c — y = 1 where x > 0, else 0; its gradient is 0. */

#include "graph/op/unary.h"

static tally_lanes function(tally_lanes x, tally_real)
{
    tally_lanes one = 1 - (tally_lanes){0};

    return tally_lanes_choose(x > 0, one, (tally_lanes){0});
}

const tally_operation tally_op_positive = {
    .about = {.name = "positive", .brief = "1 where x > 0, else 0"},
    .run = run,
    .is_flat = true,
    .over = {TALLY_SIZE(0)                 },
};
