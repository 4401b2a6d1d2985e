/* ranks_sum.c — y = the sum of x over the ranks that run this pass (an allreduce).
 *
 * Each rank's y contributes to the common loss, so dx is the sum of dy over ranks: the
 * operation is its own gradient. */

#include "graph/op/op.h"

static tally_status run(const tally_call *c)
{
    const tally_real *x = c->x[0]->at;
    tally_real *y = c->y[0]->at;
    size_t n = c->y[0]->count;
    double *sums = c->room;

    for (size_t i = 0; i < n; i++)
        sums[i] = (double)x[i];
    if (c->pass->sum) TALLY_TRY(c->pass->sum(c->pass->context, sums, n));
    for (size_t i = 0; i < n; i++)
        y[i] = (tally_real)sums[i];
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return c->y[0]->count * sizeof(double);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    (void)y;
    dx[0] = tally_ranks_sum(g, dy[0]);
}

const tally_operation tally_op_ranks_sum = {
    .about = {.name = "ranks_sum", .brief = "the sum of x over ranks"},
    .run = run,
    .gradient = gradient,
    .room = room,
    .over = {TALLY_SIZE(0)                  },
};
