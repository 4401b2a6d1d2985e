/* times.c — y = a x. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

static tally_lanes times_of(tally_lanes x, double option)
{
    return (tally_real)option * x;
}

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    tally_each(c, first, end, *(const double *)c->options, times_of);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_times(g, dy[0], *(const double *)y->options);
}

const tally_operation tally_op_times = {
    .about = {.name = "times",
              .brief = "a x for a fixed a",
              .options_size = sizeof(double)},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)},
};
