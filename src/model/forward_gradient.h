/* forward_gradient.h — blockwise gradients: local losses and forward gradients. */

#ifndef TALLY_MODEL_FORWARD_GRADIENT_H
#define TALLY_MODEL_FORWARD_GRADIENT_H

#include "model/net.h"

/* Which losses train the weights; forward_gradient.c says what a block is.  The last
 * block always has the model's own loss. */
typedef enum tally_losses {
    TALLY_LOSSES_NONE,  /* only the model's loss */
    TALLY_LOSSES_BLOCK, /* one at the end of each block */
    TALLY_LOSSES_PATCH, /* one for each position of the block's output */
    TALLY_LOSSES_GROUP  /* one for each group of its channels or features */
} tally_losses;

typedef struct tally_blockwise {
    tally_losses losses;
    size_t groups;
    bool forward;  /* forward gradients instead of backpropagation within blocks */
    uint64_t seed; /* of the local heads */
} tally_blockwise;

/* Whether tally_net_open has opened f. */
bool tally_is_net(const tally_objective *f);

/* Prepares the network f for the next function; call it once.  Releases the memory of
 * the ordinary gradient until that is used again. */
tally_status tally_net_plan_blockwise(tally_objective *f, const tally_blockwise *how);

/* Has the contract of the objective's gradient. */
tally_status tally_net_blockwise_gradient(tally_objective *f, const tally_real *w,
                                          tally_samples s, tally_real *g,
                                          tally_listener l, tally_score *score);

/* ---- for net.c and graphs.c ---- */

/* The fixed random weights of the local heads, in the order of their nodes. */
typedef struct net_heads {
    tally_real *at; /* owned */
    size_t length;
} net_heads;

/* Writes the gradient to output 0.  z: the network's output.  target: class
 * probabilities.  heads: the input NET_HEADS. */
void tally_blockwise_nodes(tally_graph *g, const tally_blockwise *how,
                           const tally_net *net, const net_weights *w,
                           const tally_loss *loss, tally_node *z, tally_node *target,
                           net_heads *heads);
tally_status tally_heads_draw(net_heads *heads, uint64_t seed);

#endif
