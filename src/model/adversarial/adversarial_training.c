/* adversarial_training.c — samples that are moved against the net that reads them.
 *
 * The adversary asks, as often as it likes, how the loss moves with the samples; the net
 * answers by a graph of its own. */

#include "model/adversarial/adversarial_training.h"

#include "graph/graph.h"
#include "model/net.h"

typedef struct question {
    tally_graph_plan *plan;
    const tally_graph_pass *pass; /* of these samples */
} question;

/* Pictures of several channels are turned before a layer reads them. */
void net_oppose_nodes(tally_graph *g, tally_node *loss, tally_node *y)
{
    tally_node *dx;

    if (g->status) return;
    if (y->operands > 0) y = y->x[0];
    tally_gradient(g, loss, NULL, 1, &y, &dx);
    tally_output(g, dx, 0, 0);
}

static tally_status answer(void *context, const tally_real *x, tally_real *slope)
{
    const question *q = context;
    tally_graph_pass pass = *q->pass;

    pass.input[NET_SAMPLES] = x;
    pass.output[0] = slope;
    pass.output[1] = NULL;
    pass.adds = false;
    pass.listener = (tally_listener){0};
    pass.score = NULL;
    return tally_graph_plan_run(q->plan, &pass);
}

tally_status net_oppose(tally_adversary *a, tally_graph_plan *plan,
                        const tally_graph_pass *pass, tally_real *x)
{
    question q = {plan, pass};
    const tally_victim victim = {.x = x,
                                 .count = pass->count[0],
                                 .rows = pass->rows,
                                 .step = pass->step,
                                 .ask = answer,
                                 .context = &q};

    return tally_adversary_move(a, &victim);
}
