/* push_sum.c — gossip on a directed graph.
 *
 *     z = x / s                       the weights; s_i = 1 at first
 *     x_i <- x_i - rate g_i(z_i)
 *     x_i <- sum over j of P_ij x_j,  s_i <- sum over j of P_ij s_j
 *
 * Each rank divides its mass equally among its out-neighbors.  A rank with few
 * in-neighbors is left with little mass, and s corrects for that.
 *
 * Assran, Loizou, Ballas, Rabbat, Stochastic Gradient Push for Distributed Deep
 * Learning, 2018, arXiv:1811.10792, Algorithm 1.  State: x and s.  A rank sends d + 1
 * values to each out-neighbor. */

#include "train/other/local/gossip/method.h"

#include <string.h>

static tally_status open(gossiper *o, const tally_real *w)
{
    tally_real *x = o->vector[0];

    memcpy(x, w, o->length * sizeof *x);
    x[o->length] = 1;
    return TALLY_OK;
}

static tally_status mix(gossiper *o, uint64_t step, tally_real *w)
{
    tally_real *x = o->vector[0], *s = &x[o->length];

    for (size_t i = 0; i < o->length; i++)
        x[i] += w[i] - x[i] / *s; /* the optimizer's update of z */
    TALLY_TRY(gossip_messages_mix(&o->messages, step, x, o->length + 1));
    for (size_t i = 0; i < o->length; i++)
        w[i] = x[i] / *s;
    return TALLY_OK;
}

const gossip_method gossip_push_sum = {
    .vectors = 1, .weigh = gossip_graph_share, .open = open, .mix = mix};
