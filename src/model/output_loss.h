/* output_loss.h — the output layer of a language model and its loss, in chunks. */

#ifndef TALLY_MODEL_OUTPUT_LOSS_H
#define TALLY_MODEL_OUTPUT_LOSS_H

#include "tally/model.h"

struct net_pairs;

/* Returns the same value as tally_loss_apply, or with `pairs` as net_pairs_apply, without
 * computing `logits`.  NULL unless they are the product of activations and a matrix, without a
 * bias. */
tally_node *tally_output_loss(tally_graph *g, const tally_loss *l,
                              struct net_pairs *pairs, tally_node *logits,
                              tally_node *labels);

#endif
