/* boundary.c — the inputs and outputs by which the graphs of a stage meet other stages.
 *
 *     forward    y = layers(x; w, tied)
 *     backward   dw, d tied, dx <- the gradients of <y, dy>, or of the loss
 *
 * A tensor that is tied to one of an earlier stage is an input here, not a weight. */

#include "model/stage/boundary.h"

#include "base/allocation.h"
#include "graph/plan.h"
#include "model/stage/cuts.h"

#include <stdlib.h>

/* Outputs; graphs.c has slots 0 and 1. */
enum { WEIGHT_GRADIENT, OUTPUT = 2, INPUT_GRADIENT, TIED_GRADIENT };

enum { OUTPUT_GRADIENT = NET_DIRECTION }; /* an input */

void net_boundary_add_output(tally_graph *g, tally_node *y)
{
    g->overwritten |= 1U << OUTPUT;
    tally_output(g, y, OUTPUT, 0);
}

/* to <- the inputs that are tensors of earlier stages, each once. */
static size_t list_tied(tally_graph *g, const tally_net *net, tally_node **to)
{
    size_t count = 0;

    for (size_t i = net->before; i < net->count - net->after; i++) {
        const tally_tensor *t = tally_net_tied_tensor(net, i);

        if (t)
            to[count++] = tally_input(g, NET_TIED, t->span.first,
                                      tally_shape_of(t->dimensions, t->shape));
    }
    return count;
}

/* Outputs come in the order of the backward pass. */
void net_boundary_add_gradient(tally_graph *g, const tally_net *net,
                               const net_weights *w, tally_node *top, size_t in_flight)
{
    const size_t most = 1 + w->count + net->count;
    TALLY_SCOPED tally_node **at = net_allocate_nodes(g, 2 * most);
    tally_node *seed = NULL;

    if (!at) return;
    tally_node **d = at + most;
    const size_t tied = list_tied(g, net, at + w->count), x = w->count + tied;
    const bool passes_back = tally_net_trains_before(net, net->before);

    for (size_t i = 0; i < w->count; i++)
        at[i] = w->node[i];
    at[x] = w->y[net->before];
    if (net->after) {
        net_boundary_add_output(g, top);
        tally_graph_pause(g, in_flight);
        seed = tally_input(g, OUTPUT_GRADIENT, 0, top->shape);
    }
    tally_gradient(g, top, seed, x + passes_back, at, d);
    for (size_t i = w->count; i < x && !g->status; i++)
        tally_output(g, d[i], TIED_GRADIENT,
                     ((const tally_leaf *)at[i]->options)->offset);
    for (size_t i = w->count; i-- > 0;)
        tally_output(g, d[i], WEIGHT_GRADIENT, w->offset[i]);
    g->overwritten |= 1U << INPUT_GRADIENT;
    if (passes_back) tally_output(g, d[x], INPUT_GRADIENT, 0);
}

tally_status net_boundary_run(tally_graph_plan *plan, tally_graph_pass pass,
                              const net_boundary *b)
{
    if (b->x) pass.input[NET_SAMPLES] = b->x;
    pass.input[NET_TIED] = b->tied;
    pass.input[OUTPUT_GRADIENT] = b->dy;
    pass.output[OUTPUT] = b->y;
    pass.output[INPUT_GRADIENT] = b->dx;
    pass.output[TIED_GRADIENT] = b->tied_gradient;
    return b->backward ? tally_graph_plan_finish(plan, &pass, b->copy)
                       : tally_graph_plan_start(plan, &pass, b->copy);
}
