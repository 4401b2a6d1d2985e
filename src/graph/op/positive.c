/* positive.c — y = 1 where x > 0, else 0; its gradient is 0. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static tally_lanes positive_of(tally_lanes x, double none)
{
    tally_lanes one = 1 - (tally_lanes){0};

    (void)none;
    return tally_lanes_choose(x > 0, one, (tally_lanes){0});
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    tally_each(c, first, end, 0, positive_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
}

const tally_operation tally_op_positive = {
    .about = {.name = "positive", .brief = "1 where x > 0, else 0"},
    .run = run,
    .is_flat = true,
    .over = {TALLY_SIZE(0)                 },
};
