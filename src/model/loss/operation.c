/* operation.c — a loss of logits and labels as an operation of the graph. */

#include "model/loss/operation.h"

static double score(const tally_call *c, tally_real *dz)
{
    return ((const loss_operation *)c->options)->score(c, dz);
}

static tally_status run_loss_gradient(const tally_call *c)
{
    score(c, c->y[0]->at);
    return TALLY_OK;
}

static const tally_operation loss_gradient = {
    .about = {.name = "loss_slope", .options_size = sizeof(loss_operation)},
    .run = run_loss_gradient,
    .over = {TALLY_SIZE(0)                   },
};

void loss_operation_shape(tally_graph *g, tally_node *y)
{
    (void)g;
    y->shape = (tally_shape){0};
}

static tally_status run_loss(const tally_call *c)
{
    *c->y[0]->at = (tally_real)(c->pass->weight * score(c, NULL));
    return TALLY_OK;
}

static void derive_loss(tally_graph *g, tally_node *y, tally_node *const *dy,
                        tally_node **dx)
{
    dx[0] = tally_mul(g, dy[0], tally_apply(g, &loss_gradient, y->options, 2, y->x));
}

static const tally_operation loss = {
    .about = {.name = "loss", .options_size = sizeof(loss_operation)},
    .shape = loss_operation_shape,
    .run = run_loss,
    .gradient = derive_loss,
};

tally_node *loss_operation_apply(tally_graph *g, loss_operation options,
                                 tally_node *logits, tally_node *labels)
{
    return tally_apply(g, &loss, &options, 2, (tally_node *[]){logits, labels});
}
