/* plus.c — y = x + a. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static tally_lanes plus_of(tally_lanes x, double option)
{
    return x + (tally_real)option;
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    tally_each(c, first, end, *(const double *)c->options, plus_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
}

const tally_operation tally_op_plus = {
    .about = {.name = "plus",
              .brief = "x + a for a fixed a",
              .options_size = sizeof(double)},
    .run = run,
    .gradient = tally_identity_gradient,
    .over = {TALLY_SIZE(0)},
};
