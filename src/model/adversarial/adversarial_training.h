/* adversarial_training.h — samples that are moved against the net that reads them. */

#ifndef TALLY_MODEL_ADVERSARIAL_ADVERSARIAL_TRAINING_H
#define TALLY_MODEL_ADVERSARIAL_ADVERSARIAL_TRAINING_H

#include "tally/graph.h"

#include "model/adversarial/adversary.h"

/* Output 0: how the loss moves with the samples.  y: what the first layer reads. */
void net_oppose_nodes(tally_graph *g, tally_node *loss, tally_node *y);

/* x <- the samples of a pass, moved by a; plan: of the nodes above. */
tally_status net_oppose(tally_adversary *a, tally_graph_plan *plan,
                        const tally_graph_pass *pass, tally_real *x);

#endif
