/* unary.h — `run` of an operation y = f(x) on each value.  The file that includes it defines f. */

#ifndef TALLY_GRAPH_OP_UNARY_H
#define TALLY_GRAPH_OP_UNARY_H

#include "graph/op/op.h"
#include "graph/op/rows.h"
#include "kernels/vector/lanes.h"

/* a: the operation's option, if it has one. */
static tally_lanes function(tally_lanes x, tally_real a);

static void compute_values(const tally_call *c, size_t first, size_t end)
{
    const double *option = c->options;
    const tally_real a = option ? (tally_real)*option : 0;
    const tally_real *x = c->x[0]->at;
    tally_real *y = c->y[0]->at;

    for (size_t i = first; i < end; i += TALLY_LANES)
        tally_lanes_store(function(tally_lanes_load(x + i, end - i), a), y + i,
                          end - i);
}

static tally_status run(const tally_call *c)
{
    return tally_share_values(c, compute_values);
}

#endif
