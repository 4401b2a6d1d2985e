/* logits.h — the forward pass of a network in evaluation mode, without a loss. */

#ifndef TALLY_MODEL_LOGITS_H
#define TALLY_MODEL_LOGITS_H

#include "model/net.h"

typedef struct tally_logits {
    tally_objective net; /* has the layers, the layout and the buffers */
    tally_graph *graph;  /* owned, as is the plan; NULL before the first pass */
    tally_graph_plan *plan;
    size_t capacity; /* samples that the plan has memory for */
    /* compressed: dense samples, for a network that takes sparse ones. */
    tally_sparse_batch compressed;
} tally_logits;

/* Builds a network; the loss and the batch size of o are not read.  l is zeroed before, does
 * not move, and must be closed also after a failure.  Fails as tally_net_open_with does. */
tally_status tally_logits_open(tally_logits *l, net_options o);
void tally_logits_close(tally_logits *l);

/* z <- the output of the last layer for `count` samples x, with weights w and the buffers
 * of l->net.  Activation memory grows with the largest count, up to a limit. */
tally_status tally_logits_compute(tally_logits *l, const tally_real *w,
                                  const tally_real *x, size_t count, tally_real *z);

/* z <- the output of the last layer, for a network of which tally_net_takes_sparse holds. */
tally_status tally_logits_compute_sparse(tally_logits *l, const tally_real *w,
                                         const tally_sparse_batch *x, tally_real *z);

#endif
