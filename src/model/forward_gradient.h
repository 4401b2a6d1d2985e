/* forward_gradient.h — gradients of a network for which no pass goes back through all of it. */

#ifndef TALLY_MODEL_FORWARD_GRADIENT_H
#define TALLY_MODEL_FORWARD_GRADIENT_H

#include "model/net.h"

/* Which losses weights listen to.  A block is a layer with a weight matrix, and those
 * after it that have none; the last block always has the model's own loss. */
typedef enum tally_losses {
    TALLY_LOSSES_NONE,  /* the model's alone */
    TALLY_LOSSES_BLOCK, /* one at the end of each block */
    TALLY_LOSSES_PATCH, /* one for each place of a picture there */
    TALLY_LOSSES_GROUP  /* one for each group of its channels or features */
} tally_losses;

typedef struct tally_detour {
    tally_losses losses;
    size_t groups;
    bool forward;  /* by slopes along noise (activity.h), else by passes back to where a
                      block begins */
    uint64_t seed; /* of what local losses read */
} tally_detour;

/* Whether tally_net_open has opened f. */
bool tally_is_net(const tally_objective *f);

/* Prepares f, a network, for the next function, once; gives back the memory that its own
 * gradient would need, until that is asked for. */
tally_status tally_net_plan_detour(tally_objective *f, const tally_detour *how);

/* As the gradient of f. */
tally_status tally_net_detour(tally_objective *f, const tally_real *w, tally_samples s,
                              tally_real *g, tally_listener l, tally_score *score);

/* Gives back that memory alone. */
void tally_net_spare(tally_objective *f);

/* ---- for net.c ---- */

/* What local losses read: fixed random numbers, in the order of the nodes. */
typedef struct net_heads {
    tally_real *at; /* owned */
    size_t length;
} net_heads;

/* The gradient goes to output 0.  z: the net's output; target: the probability of each
 * class; heads: input NET_HEADS. */
void tally_detour_nodes(tally_graph *g, const tally_detour *how, const tally_net *net,
                        const net_weights *w, const tally_loss *loss, tally_node *z,
                        tally_node *target, net_heads *heads);
tally_status tally_heads_draw(net_heads *heads, uint64_t seed);

#endif
